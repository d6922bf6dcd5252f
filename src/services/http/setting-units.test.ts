import { expect, test } from "bun:test";
import { plainValue, unitOf } from "./setting-units.ts";

const plain = (name, text) => plainValue(name, unitOf(name), text);

test.each([
  ["retention.ms", "7d", "604800000"],
  ["retention.ms", " 1h 30 MIN ", "5400000"],
  ["retention.ms", "1.1s", "1100"],
  ["retention.ms", "9223372036854775807", "9223372036854775807"],
  ["retention.ms", "forever", "-1"],
  ["retention.bytes", "-1", "-1"],
  ["retention.bytes", "10 GB", "10000000000"],
  ["segment.bytes", "1.5GiB", "1610612736"],
  ["log.retention.hours", "2 weeks", "336"],
  ["leader.replication.throttled.rate", "5 MB", "5000000"],
  ["leader.replication.throttled.rate", "5 mb/s", "5000000"],
])("%s=%j is %s", (name, text, expected) => expect(plain(name, text)).toBe(expected));

test.each([
  ["retention.ms", "10 GB", "a duration"],
  ["retention.ms", "1 month", "a duration"],
  ["retention.ms", "6M", "minutes or months"],
  ["retention.ms", "1 M 2d", "minutes or months"],
  ["retention.ms", "1,5d", "a duration"],
  ["retention.ms", "-7d", "a duration"],
  ["retention.ms", "1h 30", "a duration"],
  ["segment.ms", "forever", "a duration"],
  ["retention.bytes", "10m", "a size"],
  ["retention.bytes", "5 MB/s", "a size"],
  ["leader.replication.throttled.rate", "10 Mb/s", "bits or bytes"],
  ["leader.replication.throttled.rate", "50%", "a size"],
  ["retention.bytes", "7d", "a size"],
  ["log.retention.hours", "30min", "a whole number of hours"],
])("%s=%j is rejected", (name, text, part) => expect(() => plain(name, text)).toThrow(part));
