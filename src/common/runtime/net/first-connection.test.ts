import { expect, test } from "bun:test";
import { tryAddresses } from "./first-connection.ts";

test("an address that fails or hangs does not keep the next from being tried", async () => {
  const opened = Promise.withResolvers();
  const attempts = {
    fails: () => Promise.reject(),
    hangs: () => new Promise(() => {}),
    opens: async () => opened.resolve("opens"),
  };
  tryAddresses(
    Object.keys(attempts),
    (address) => attempts[address](),
    () => false,
    opened.reject,
  );
  expect(await opened.promise).toBe("opens");
});

test("it fails once, with the failures of all addresses", async () => {
  const failures = await new Promise((failed) =>
    tryAddresses(
      ["a", "b"],
      (each) => Promise.reject(each),
      () => false,
      failed,
    ),
  );
  expect(failures).toEqual(["a", "b"]);
});
