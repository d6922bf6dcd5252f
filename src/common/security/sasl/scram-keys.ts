/** Derives StoredKey and ServerKey from a salted password (RFC 5802, section 3). */
import { createHash, createHmac, pbkdf2Sync } from "node:crypto";

/** A real salted password has the length of one hash, so it cannot be mistaken for this mark and two keys. */
const IMPORTED = Buffer.from("odradek-imported-keys:");

/**
 * Stands for the salted password in AlterUserScramCredentials where only the keys are known, as in a write to
 * /config/users. The request can then be forwarded and authorized like any other.
 */
export function importedScramKeys(storedKey: Uint8Array, serverKey: Uint8Array): Uint8Array {
  return Buffer.concat([IMPORTED, storedKey, serverKey]);
}

/** `mechanism` is Kafka's id: 1 for SCRAM-SHA-256, 2 for SCRAM-SHA-512. */
export function scramKeys(mechanism: 1 | 2, saltedPassword: Uint8Array) {
  const keyBytes = mechanism === 1 ? 32 : 64;
  const keys = saltedPassword.subarray(IMPORTED.length);
  if (keys.length === 2 * keyBytes && IMPORTED.equals(saltedPassword.subarray(0, IMPORTED.length))) {
    return {
      storedKey: new Uint8Array(keys.subarray(0, keyBytes)),
      serverKey: new Uint8Array(keys.subarray(keyBytes)),
    };
  }
  const hash = mechanism === 1 ? "sha256" : "sha512";
  const hmac = (text: string) => createHmac(hash, saltedPassword).update(text).digest();
  const storedKey = new Uint8Array(createHash(hash).update(hmac("Client Key")).digest());
  return { storedKey, serverKey: new Uint8Array(hmac("Server Key")) };
}

/** Whether a stored credential is that of the password. It blocks for some milliseconds. */
export function isPasswordOf(
  password: string,
  mechanism: 1 | 2,
  {
    salt,
    iterations,
    storedKey,
  }: { readonly salt: Uint8Array; readonly iterations: number; readonly storedKey: Uint8Array },
): boolean {
  const salted = pbkdf2Sync(password, salt, iterations, storedKey.length, mechanism === 1 ? "sha256" : "sha512");
  return Buffer.compare(scramKeys(mechanism, salted).storedKey, storedKey) === 0;
}
