import { expect, test } from "bun:test";
import { definingGrants, grantsOf } from "../../../../protocol/acl-presets.ts";
import { aclsOf, rightsIn } from "./rights.ts";

const outside = (preset) =>
  [...new Set(grantsOf(preset, "shop.").map((each) => `${each.patternType} ${each.resourceName}`))].filter(
    (name) => name !== "PREFIXED shop.",
  );

test("beyond its prefix, a preset reaches only that prefix's subjects, dead letters and workers", () => {
  const subjects = ["PREFIXED _schemas:shop.", "PREFIXED _schemas:shop/"];
  expect(outside("producer")).toEqual(subjects);
  for (const preset of ["consumer", "streams"]) expect(outside(preset)).toEqual([...subjects, "PREFIXED dlq.shop."]);
  expect(outside("connect")).toEqual([
    ...["configs", "offsets", "status", "workers"].map((name) => `LITERAL _connect.shop.${name}`),
    "LITERAL connect-cluster-_connect.shop.workers",
    "PREFIXED _connect.shop.workers-",
    ...subjects,
  ]);
});

// Dead letters can be copies of a topic that a deny ACL or a mask hides from the user.
test.each(["consumer", "streams"])("%s reads no records outside its prefix", (preset) => {
  const read = grantsOf(preset, "shop.").filter(({ operation }) => operation === "READ");
  expect(new Set(read.map(({ resourceName }) => resourceName))).toEqual(new Set(["shop."]));
});

test("a user's ACLs are shown as the largest presets that they amount to", () => {
  const grants = [...grantsOf("streams", "a."), ...definingGrants("consumer", "b."), grantsOf("producer", "c.")[0]];
  expect(rightsIn(aclsOf("u", grants))).toEqual({
    presets: [
      { preset: "streams", prefix: "a." },
      {
        preset: "consumer",
        prefix: "b.",
        missingAcls: expect.arrayContaining(["ACL ALLOW DESCRIBE_CONFIGS on TOPIC:PREFIXED:dlq.b."]),
      },
    ],
    otherAcls: ["ACL ALLOW WRITE on TOPIC:PREFIXED:c."],
  });
});

test.each(["producer", "consumer", "streams", "connect"])(
  "no right of %s covers the cluster's own topics",
  (preset) => {
    const ofTopics = grantsOf(preset).filter(({ resourceType }) => resourceType === "TOPIC");
    const on = (name) => new Set(ofTopics.flatMap((each) => (each.resourceName === name ? each.operation : [])));
    expect(on("*:except-internal")).toEqual(on("*"));
  },
);
