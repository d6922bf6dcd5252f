/**
 * Parses `--add-scram` of `kafka-storage format`, such as "SCRAM-SHA-256=[name=alice,password=secret]", into a
 * credential record. The syntax and the error messages are those of Kafka's ScramParser.
 */
import { pbkdf2Sync } from "node:crypto";
import type { Random } from "../../../../base/ports.ts";
import type { UserScramCredentialRecord } from "../../../../protocol/generated/records/metadata/user-scram-credential-record.ts";
import { newSalt } from "./salt.ts";
import { ITERATIONS_MIN, type ScramName, scramFacts } from "./scram.ts";
import { scramKeys } from "./scram-keys.ts";

const ITERATIONS_MAX = 16384;

/** @throws Error with one sentence for the operator. */
export function parseScramArgument(argument: string, random: Random): UserScramCredentialRecord {
  const [mechanism, components] = splitArgument(argument.trim());
  const take = (key: string): string | undefined => {
    const value = components.get(key);
    components.delete(key);
    return value;
  };
  const name = take("name");
  if (name === undefined) throw new Error("You must supply 'name' to add-scram");
  const givenSalt = decoded(take("salt"), "salt");
  const iterations = parseIterations(take("iterations"));
  const password = take("password");
  const givenSalted = take("saltedpassword");
  if (password === undefined && givenSalted === undefined) {
    throw new Error("You must supply one of 'password' or 'saltedpassword' to add-scram");
  }
  if (password === undefined && givenSalt === null) {
    throw new Error("You must supply 'salt' with 'saltedpassword' to add-scram");
  }
  const salted = password === undefined ? decoded(givenSalted, "saltedPassword") : null;
  if (components.size > 0) throw new Error(`Unknown SCRAM configurations: ${[...components.keys()].sort().join(", ")}`);
  checkIterations(iterations, mechanism);
  if (password === "") throw new Error("Empty key");
  const salt = givenSalt ?? newSalt(random);
  const { id, keyBytes, hash } = scramFacts[mechanism];
  const secret = salted ?? pbkdf2Sync(password as string, salt, iterations, keyBytes, hash);
  return { name, mechanism: id, salt, ...scramKeys(id, secret), iterations };
}

function splitArgument(text: string): [ScramName, Map<string, string>] {
  const equals = text.indexOf("=");
  if (equals < 0) throw new Error(`Failed to find equals sign in SCRAM argument '${text}'`);
  const mechanism = text.slice(0, equals);
  if (!Object.hasOwn(scramFacts, mechanism)) throw new Error(`The add-scram mechanism ${mechanism} is not supported.`);
  const list = text.slice(equals + 1);
  if (!list.startsWith("[")) throw new Error("Expected configuration string to start with [");
  if (!list.endsWith("]")) throw new Error("Expected configuration string to end with ]");
  const components = new Map<string, string>();
  for (const component of list.slice(1, -1).split(",")) {
    const at = component.indexOf("=");
    if (at < 0) throw new Error(`No equals sign found in SCRAM component: ${component}`);
    const value = component.slice(at + 1);
    const isQuoted = value.length >= 2 && value.startsWith('"') && value.endsWith('"');
    components.set(component.slice(0, at), isQuoted ? value.slice(1, -1) : value);
  }
  return [mechanism as ScramName, components];
}

function decoded(text: string | undefined, what: string): Uint8Array | null {
  if (text === undefined) return null;
  if (!/^[A-Za-z0-9+/]*={0,2}$/.test(text)) throw new Error(`Failed to decode given ${what}: ${text}`);
  return new Uint8Array(Buffer.from(text, "base64"));
}

function parseIterations(text: string | undefined): number {
  if (text === undefined) return ITERATIONS_MIN;
  const iterations = Number(text);
  if (!/^[+-]?\d+$/.test(text) || Math.abs(iterations) > 0x7fff_ffff) {
    throw new Error(`Failed to parse iterations count: ${text}`);
  }
  return iterations;
}

function checkIterations(iterations: number, mechanism: ScramName): void {
  const limit = iterations < ITERATIONS_MIN ? `>= ${ITERATIONS_MIN}` : `<= ${ITERATIONS_MAX}`;
  if (iterations >= ITERATIONS_MIN && iterations <= ITERATIONS_MAX) return;
  throw new Error(`The 'iterations' value must be ${limit} for add-scram using ${mechanism.replaceAll("-", "_")}`);
}
