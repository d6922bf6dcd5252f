import { expect, test } from "bun:test";
import { atOnce } from "../../../../base/slices.ts";
import { applyRecords } from "../apply.ts";
import { configOf } from "../image.ts";
import { ImageLoader } from "../loader.ts";
import { snapshotRecords } from "../snapshot.ts";
import { clusterImage } from "../testing/controller-fixture.ts";
import { testRandom } from "../testing/random-records.ts";
import { record } from "./record.ts";
import { catchUpRecords, copyRecords, isCopyResource, SETTING_COPY_PREFIX } from "./setting-copies.ts";

const APACHE_SETTING = "retention.ms";
const names = [APACHE_SETTING, "odradek.owner", "odradek.mirror", "confluent.value.schema.validation"];
const set = (resourceName, name, value) => record("ConfigRecord", { resourceType: 2, resourceName, name, value });
const apacheKeeps = ({ type, value }) =>
  type !== "ConfigRecord" || value.resourceType !== 2 || value.name === APACHE_SETTING;
const withCopies = (image, batch) => [...batch, ...atOnce(copyRecords(applyRecords(image, batch), batch))];
const configsOf = (image) => new Map([...image.configs].map(([key, { values }]) => [key, values]));

function restarted(image, keeps = (_) => true) {
  return new ImageLoader().loadSnapshot([...snapshotRecords(image)].filter(keeps), image.provenance).after;
}

/** One change by a user, which is also made in the model: a map of the topics' settings. */
function randomChange(random, image, model, allowed) {
  const name = `topic-${random.below(3)}`;
  if (!model.has(name)) {
    model.set(name, new Map());
    return record("TopicRecord", { name, topicId: Buffer.from(random.bytes(16)).toString("base64url") });
  }
  if (random.below(8) === 0) {
    model.delete(name);
    return record("RemoveTopicRecord", { topicId: image.topicsByName.get(name).id });
  }
  const [setting, value] = [allowed[random.below(allowed.length)], [null, "a", "b"][random.below(3)]];
  if (value === null) model.get(name).delete(setting);
  else model.get(name).set(setting, value);
  return set(name, setting, value);
}

test("under changing controllers and through Apache's snapshots, every node has the settings of a plain model", () => {
  for (let seed = 1; seed <= 100; seed++) {
    const [random, model] = [testRandom(seed), new Map()];
    let nodes = [clusterImage([]), clusterImage([]), clusterImage([])];
    let controller = "0.8";
    const append = (batch, image) => {
      const all = controller === "current" ? withCopies(image, batch) : batch;
      nodes = nodes.map((each) => applyRecords(each, all));
    };
    for (let step = 0; step < 100; step++) {
      const [action, at] = [random.below(8), random.below(3)];
      // Release 0.8 writes no copies, so this release must lead between it and Apache Kafka.
      if (action === 0) controller = controller === "current" ? ["0.8", "apache"][random.below(2)] : "current";
      if (action === 0 && controller === "current") append(atOnce(catchUpRecords(nodes[at])), nodes[at]);
      if (action === 1) nodes[at] = restarted(nodes[at]);
      if (action === 2 && controller !== "0.8") nodes[at] = restarted(nodes[at], apacheKeeps);
      const allowed = controller === "apache" ? [APACHE_SETTING] : names;
      if (action > 2) append([randomChange(random, nodes[at], model, allowed)], nodes[at]);

      for (const [name, values] of model) expect(configOf(nodes[at], 2, name), `seed ${seed}`).toEqual(values);
      expect(configsOf(nodes[at])).toEqual(configsOf(nodes[(at + 1) % 3]));
      if (controller !== "current") continue;
      const stored = [...nodes[at].configs.values()].filter(isCopyResource).flatMap(({ values }) => [...values.keys()]);
      const own = [...model.values()].flatMap((values) => [...values.keys()]).filter((name) => name !== APACHE_SETTING);
      expect(stored.filter((name) => name.startsWith(SETTING_COPY_PREFIX))).toHaveLength(own.length);
    }
  }
});

const created = record("TopicRecord", { name: "orders", topicId: "S7lkWmYJQbS8F3X3Ho0dCw" });
const ofRelease08 = applyRecords(clusterImage([]), [created, set("orders", "odradek.owner", "connect")]);
const migration = withCopies(ofRelease08, atOnce(catchUpRecords(ofRelease08)));

test("the migration gives a setting back to a node that has lost it, and runs once", () => {
  expect(migration.map(({ value }) => Object.values(value).join(" "))).toEqual([
    "2 orders odradek.owner connect",
    "4 -1011 odradek.topic.copy.S7lkWmYJQbS8F3X3Ho0dCw.odradek.owner connect",
    "2 odradek:canary odradek.topic.canary true",
    "4 -1000 odradek.topic.canary true",
  ]);
  const lost = restarted(ofRelease08, apacheKeeps);
  expect(configOf(lost, 2, "orders").size).toBe(0);
  expect(atOnce(catchUpRecords(lost))).toEqual([]);
  expect(configsOf(applyRecords(lost, migration))).toEqual(configsOf(applyRecords(ofRelease08, migration)));
  expect(atOnce(catchUpRecords(applyRecords(lost, migration)))).toEqual([]);
});

test("a value that release 0.8 has set after Apache Kafka ran wins over the copy", () => {
  const kept = [...snapshotRecords(applyRecords(ofRelease08, migration))].filter(apacheKeeps);
  const snapshot = [...kept, set("orders", "odradek.owner", "none")];
  const { after } = new ImageLoader().loadSnapshot(snapshot, ofRelease08.provenance);
  expect(configOf(after, 2, "orders").get("odradek.owner")).toBe("none");
});
