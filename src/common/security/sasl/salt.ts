/** The salt of a new SCRAM credential. */
import type { Random } from "../../../../base/ports.ts";

/** 32 characters, so that each takes five bits of a random byte without a bias. */
const ALPHABET = "abcdefghijklmnopqrstuvwxyz234567";
const LENGTH = 26;

/** 130 random bits as letters and digits, like Apache Kafka's salts. Some clients decode a salt as text. */
export function newSalt(random: Pick<Random, "bytes">): Uint8Array {
  return Uint8Array.from(random.bytes(LENGTH), (byte) => ALPHABET.charCodeAt(byte % ALPHABET.length));
}
