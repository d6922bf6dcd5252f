/** JSON inside a source's offset, which must fit into one record also when it describes thousands of tables. */
import { deflateRawSync, inflateRawSync } from "node:zlib";

const PLAIN_CHARACTERS_MAX = 100_000;
const INFLATED_BYTES_MAX = 256 << 20;

export const deflated = (json: string): string => deflateRawSync(json).toString("base64");
export const inflated = (text: string): string =>
  inflateRawSync(Buffer.from(text, "base64"), { maxOutputLength: INFLATED_BYTES_MAX }).toString();

export function packed(value: Readonly<Record<string, unknown>>): string {
  const json = JSON.stringify(value);
  return json.length <= PLAIN_CHARACTERS_MAX ? json : deflated(json);
}

export const unpacked = (text: string): unknown => JSON.parse(text.startsWith("{") ? text : inflated(text));
