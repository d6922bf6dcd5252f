/** Carries the admin's credential from `odradek init` to the node's first startup, for new and adopted data alike. */
import type { ScramCredentialUpsertion } from "../../../protocol/generated/alter-user-scram-credentials.ts";
import { PRIVATE_MODE, readIfPresent, trustFiles, writeWithMode } from "./files.ts";

const BYTES: readonly string[] = ["salt", "saltedPassword"];

export function writeFirstAdmin(directory: string, credential: ScramCredentialUpsertion): Promise<void> {
  const [salt, saltedPassword] = [credential.salt, credential.saltedPassword].map((bytes) => bytes.toBase64());
  const text = JSON.stringify({ ...credential, salt, saltedPassword });
  return writeWithMode(`${directory}/${trustFiles.firstAdmin}`, text, PRIVATE_MODE);
}

export function readFirstAdmin(directory: string): ScramCredentialUpsertion | null {
  const text = readIfPresent(`${directory}/${trustFiles.firstAdmin}`) ?? "null";
  return JSON.parse(text, (name, value) => (BYTES.includes(name) ? Buffer.from(value, "base64") : value));
}
