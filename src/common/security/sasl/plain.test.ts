import { expect, test } from "bun:test";
import { plainClient, plainServer } from "./plain.ts";

const passwords = new Map([
  ["alice", "wonder,=land"],
  ["ünï", "pässwörd"],
  ["__proto__", "data"],
]);
const login = (text: string) => plainServer(passwords)(new Uint8Array(Buffer.from(text)));

test("the correct password authenticates, also through plainClient", () => {
  expect(login("\0alice\0wonder,=land")).toEqual({ type: "authenticated", user: "alice", token: new Uint8Array(0) });
  for (const [user, password] of passwords) {
    expect(plainServer(passwords)(plainClient(user, password).first)).toMatchObject({ type: "authenticated", user });
  }
});

const wrong = "Authentication failed: Invalid username or password";
const other = "Authentication failed: Client requested an authorization id that is different from username";

test.each([
  ["a wrong password", "\0alice\0wonder", wrong],
  ["a longer password", "\0alice\0wonder,=land ", wrong],
  ["an unknown user, in the same words", "\0bob\0wonder,=land", wrong],
  ["a name that every object has", "\0constructor\0x", wrong],
  ["another's authorization id", "bob\0alice\0wonder,=land", other],
  ["no user", "\0\0wonder,=land", "Authentication failed: username not specified"],
  ["no password", "\0alice\0", "Authentication failed: password not specified"],
  ["one part", "alice", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"],
  ["many parts", "\0a\0b\0c\0d\0e", "Invalid SASL/PLAIN response: expected 3 tokens, got 4"],
])("%s is rejected", (_, text, message) => {
  expect(login(text)).toMatchObject({ type: "refused", message });
});
