import { expect, test } from "bun:test";
import { Network } from "./cidr.ts";

test.each([
  ["10.0.0.0/8", ["10.0.0.0", "10.255.255.255", "::ffff:10.0.0.1"], ["11.0.0.0", "9.255.255.255", "::1", "ten", ""]],
  ["192.168.1.77/31", ["192.168.1.76", "192.168.1.77"], ["192.168.1.75", "192.168.1.78"]],
  ["0.0.0.0/0", ["255.255.255.255"], ["0:0:0:0:0:0:0:1", "256.0.0.1"]],
  ["2001:db8::/32", ["2001:db8:0:0:0:0:0:1", "2001:DB8:ffff::1%eth0"], ["2001:db9::", "32.1.13.184", "2001:db8:"]],
  ["::1/128", ["0:0:0:0:0:0:0:1"], ["::", "0.0.0.1"]],
  ["::/0", ["fe80::1"], ["127.0.0.1"]],
])("%s contains only its addresses", (cidr, inside, outside) => {
  const network = new Network(cidr);
  expect([...inside, ...outside].filter((host) => network.contains(host))).toEqual(inside);
});
