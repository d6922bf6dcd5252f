import { expect, test } from "bun:test";
import { addressConflict } from "./address-conflict.ts";

const at = (...hosts) => hosts.map((host) => ({ host, port: 9092 }));
const broker = (id, fenced, ...hosts) => [id, { id, fenced, endpoints: new Map(at(...hosts).entries()) }];
const image = {
  brokers: new Map([broker(1, false, "a", "proxy"), broker(2, true, "b"), broker(3, true, "a", "proxy")]),
};

test.each([
  ["has all addresses of a running broker", 4, ["A", "proxy"], true],
  ["shares only a proxy's", 4, ["d", "proxy"], false],
  ["replaces a stopped broker", 4, ["b"], false],
  ["moves to a running broker's", 2, ["a", "proxy"], true],
  ["returns to its own, which another has taken", 3, ["a", "proxy"], false],
])("a broker that %s", (_, id, hosts, isRejected) => {
  expect(addressConflict(image, id, at(...hosts))).toEqual(
    isRejected ? expect.stringContaining("Broker 1 already") : null,
  );
});
