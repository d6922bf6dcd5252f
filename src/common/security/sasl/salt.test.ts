import { expect, test } from "bun:test";
import { BunRandom } from "../../runtime/bun-random.ts";
import { saltedCredential } from "./salted-credential.ts";

test("salts differ, and survive a client that takes them for text", () => {
  const salts = Array.from({ length: 100 }, () =>
    new TextDecoder().decode(saltedCredential("bob", "SCRAM-SHA-256", "secret", 1, new BunRandom()).salt),
  );
  expect(new Set(salts).size).toBe(100);
  for (const salt of salts) expect(salt).toMatch(/^[a-z\d]{26}$/);
});
