import { expect, test } from "bun:test";
import { pbkdf2Sync } from "node:crypto";
import { parseScramArgument } from "./scram-argument.ts";
import { scramKeys } from "./scram-keys.ts";

const salt = new TextEncoder().encode("h".repeat(26));
const parse = (argument) => parseScramArgument(argument, { bytes: (length) => new Uint8Array(length).fill(7) });
const base64 = (bytes) => Buffer.from(bytes).toString("base64");

test.each([
  ["SCRAM-SHA-256", 1, 32, "sha256"],
  ["SCRAM-SHA-512", 2, 64, "sha512"],
])("%s: a password and its salted form give the same credential", (name, mechanism, keyBytes, hash) => {
  const salted = pbkdf2Sync("pencil", salt, 4096, keyBytes, hash);
  const expected = { name: "alice", mechanism, salt, iterations: 4096, ...scramKeys(mechanism, salted) };
  expect(parse(`${name}=[name=alice,password=pencil]`)).toEqual(expected);
  expect(parse(`${name}=[name=alice,salt="${base64(salt)}",saltedpassword="${base64(salted)}"]`)).toEqual(expected);
});

test.each([
  ["SCRAM-SHA-1=[name=a,password=b]", "The add-scram mechanism SCRAM-SHA-1 is not supported."],
  ["constructor=[name=a,password=b]", "The add-scram mechanism constructor is not supported."],
  ["SCRAM-SHA-256=[name=a,password=b,iterations=4095]", "must be >= 4096 for add-scram using SCRAM_SHA_256"],
  ["SCRAM-SHA-512=[name=a,password=b,iterations=16385]", "must be <= 16384 for add-scram using SCRAM_SHA_512"],
])("%s is rejected", (argument, message) => {
  expect(() => parse(argument)).toThrow(message);
});
