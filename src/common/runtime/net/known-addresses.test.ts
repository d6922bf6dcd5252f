import { expect, mock, test } from "bun:test";
import { FakeClock } from "../../../../base/testing/fake-clock.ts";
import { KnownAddresses, LOOKUP_WAIT_MS } from "./known-addresses.ts";

const at = (address: string) => [{ address, family: 4 }];

/** The name server has responded once, with "old". */
async function known() {
  const clock = new FakeClock();
  const lookups = [];
  const addresses = new KnownAddresses(() => lookups[lookups.push(Promise.withResolvers()) - 1].promise, clock);
  for (const host of ["localhost", "127.0.0.1", "::1", "kafka"]) addresses.expect(host);
  lookups.pop().resolve(at("old"));
  await clock.run(1);
  const onOutdated = mock();
  return { clock, lookups, onOutdated, resolve: (host = "kafka") => addresses.resolve(host, onOutdated) };
}

test.each([
  ["a changed address", ({ resolve }) => resolve(at("new")), at("new")],
  ["a failure", ({ reject }) => reject({ code: "EAI_AGAIN" }), at("old")],
  ["no such name", ({ reject }) => reject({ code: "ENOTFOUND" }), "ENOTFOUND"],
])("the name server responds with %s", async (_, respond, expected) => {
  const { lookups, resolve } = await known();
  const result = resolve().catch(({ code }) => code);
  respond(lookups[0]);
  expect(await result).toEqual(expected);
});

test.each([
  ["old", 0],
  ["new", 2],
])("a silent name server delays only the first connection; its late response is %s", async (late, outdated) => {
  const { clock, lookups, onOutdated, resolve } = await known();
  const first = resolve();
  await clock.run(LOOKUP_WAIT_MS);
  expect([await first, await resolve(), lookups.length]).toEqual([at("old"), at("old"), 1]);
  lookups[0].resolve(at(late));
  await clock.run(1);
  expect(onOutdated).toHaveBeenCalledTimes(outdated);
});

test("a host without a known address waits for its lookup", async () => {
  const { clock, lookups, resolve } = await known();
  const result = resolve("other");
  await clock.run(10 * LOOKUP_WAIT_MS);
  lookups[0].resolve(at("found"));
  expect(await result).toEqual(at("found"));
});

test("an address that the name server has withdrawn does not return when that server fails", async () => {
  const { lookups, resolve } = await known();
  for (const code of ["ENOTFOUND", "EAI_AGAIN"]) {
    const result = resolve().catch((failure) => failure);
    lookups.pop().reject({ code });
    expect(await result).toEqual({ code });
  }
});

test("hosts are looked up in advance one at a time, and a connection does not queue behind them", async () => {
  const [asked, last] = [[], Promise.withResolvers()];
  const hanging = Promise.withResolvers();
  const lookUp = async (host) => {
    if (asked.push(host) === 4) last.resolve();
    return host === "a" ? hanging.promise : at(host);
  };
  const addresses = new KnownAddresses(lookUp, new FakeClock());
  for (const host of "abcb") addresses.expect(host);
  expect([await addresses.resolve("c", () => {}), asked]).toEqual([at("c"), ["a", "c"]]);
  hanging.reject(new Error("timed out"));
  await last.promise;
  expect(asked).toEqual(["a", "c", "b", "c"]);
});
