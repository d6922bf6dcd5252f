import { expect, test } from "bun:test";
import { addressIn, hideInline, isSecretName, redactorOf } from "./redaction.ts";

test.each([
  "http://h/?a=1&api_key=hunter2",
  "http://h/?sig=hunter2&a=1",
  "Server=h;Pwd=hunter2;",
  "https://u:hunter2@h/",
  "https://u:hunter2@h1,https://u:other@h2",
  "Module required password='a hunter2';",
])("the password in %s is hidden in a message that has only a part of it", (text) => {
  expect(hideInline(text)).not.toContain("hunter");
  expect(redactorOf({ text }, ["text"])('The server said "a hunter2".')).not.toContain("hunter");
});

test("a long token in a URL is hidden", () => {
  expect(hideInline(`https://u:${"t".repeat(2_000)}@h/`)).toBe("https://u:[hidden]@h/");
});

test("only whole words are hidden, and overlapping secrets leave no rest", () => {
  const redact = redactorOf({ a: "one two", b: "two three", c: " on ", d: "" }, ["a", "b", "c", "d"]);
  expect(redact("on, bone: one two three; on")).toBe("[hidden], bone: [hidden]; [hidden]");
});

test("the secrets of Java's connectors are known by their names", () => {
  const secret = ["sensitive.headers", "s3.sse.customer.key", "azblob.account.key", "tls.passphrase"];
  const names = [...secret, "message.key.columns", "key.converter", "aws.access.key.id"];
  expect(names.filter(isSecretName)).toEqual(secret);
});

test.each([
  ["jdbc:postgresql://db:5432/shop?sslmode=require", "jdbc:postgresql://db:5432/shop?sslmode=require"],
  ["jdbc:mysql://db/shop?user=u&password=a@b;c&d", "jdbc:mysql://db/shop?user=u&password=[hidden]"],
  ["jdbc:sqlserver://db;PWD=a;b", "jdbc:sqlserver://db;PWD=[hidden]"],
  ["https://token:a@b@search:9200/", "https://[hidden]@search:9200/"],
  ["https://h/hook?sig=a", "https://h/hook?sig=[hidden]"],
  ["https://u:a?b@h/", null],
  ["https://h/token=a", null],
  ["https://u:a b@h/", null],
  ["a password", null],
])("the address in %s is %p", (text, address) => {
  expect(addressIn(text)).toBe(address);
});
