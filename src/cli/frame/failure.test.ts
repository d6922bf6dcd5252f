import { expect, test } from "bun:test";
import { DiskError, ListenError } from "../../../base/ports.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { sentenceOf } from "./failure.ts";

test("a full disk is no bug, also where a log has made an error of the protocol of it", () => {
  const full = new DiskError("write", "/data/a.log", "ENOSPC");
  expect(sentenceOf(new KafkaError("KAFKA_STORAGE_ERROR", "The disk is full", full))).toBe(
    "Cannot write /data/a.log: the disk is full.",
  );
  expect(sentenceOf(new KafkaError("KAFKA_STORAGE_ERROR", "nobody foresaw this"))).toBeNull();
});

test("a missing IPv6 stack and a file system without locks are named as the cause", () => {
  expect(sentenceOf(new ListenError({ host: "::1", port: 9092 }, "EAFNOSUPPORT"))).toEndWith("has no IPv6.");
  expect(sentenceOf(new DiskError("lock", "/nfs/.lock", "ENOLCK"))).toContain("does not support locks (ENOLCK)");
});
