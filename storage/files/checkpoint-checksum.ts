/**
 * The checksum of the checkpoints in which a wrong offset deletes records, or brings deleted ones back. It is their
 * last entry, `__odradek_checksum POSITIONS CRC`, which other brokers take for a partition that they do not have, and
 * drop when they write the file. POSITIONS is the XOR of the positions of all set bits, so it locates a flipped one.
 */
import { crc32c } from "../../protocol/records/crc32c.ts";
import { CHECKSUM_TOPIC } from "./own-files.ts";

const DIGITS = 10;
const LINE_BYTES = CHECKSUM_TOPIC.length + 2 * (1 + DIGITS) + 1;

export function checksumLine(content: Uint8Array): string {
  const [positions, crc] = [positionsOf(content), crc32c(content)].map((each) => String(each).padStart(DIGITS, "0"));
  return `${CHECKSUM_TOPIC} ${positions} ${crc}\n`;
}

/** The text of the file, in which a single flipped bit is corrected. Null if it differs from its checksum by more. */
export function verifiedText(bytes: Uint8Array): string | null {
  const content = Buffer.from(bytes.subarray(0, Math.max(0, bytes.length - LINE_BYTES)));
  const line = Buffer.from(bytes.subarray(content.length)).toString("latin1");
  if (differences(CHECKSUM_TOPIC, line) > 1) return new TextDecoder().decode(bytes);
  const expected = checksumLine(content);
  if (differences(expected, line) <= 1) return content.toString() + expected;
  const bit = (positionsOf(content) ^ Number(line.split(" ")[1])) - 1;
  if (bit < 0 || bit >> 3 >= content.length) return null;
  content.writeUInt8(content.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3);
  return checksumLine(content) === line ? content.toString() + line : null;
}

/** Positions count from 1. */
function positionsOf(bytes: Uint8Array): number {
  let positions = 0;
  for (let at = 0; at < bytes.length; at++) {
    for (let bit = 0; bit < 8; bit++) positions ^= (((bytes[at] as number) >> bit) & 1) * (at * 8 + bit + 1);
  }
  return positions;
}

const differences = (expected: string, text: string): number =>
  [...expected].filter((each, n) => each !== text[n]).length;
