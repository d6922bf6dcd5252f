/** A queue in which some jobs always fail, and one whose topic is created again. */
import { expect, setDefaultTimeout, test } from "bun:test";
import { UpdateFeatures } from "../../../protocol/generated/update-features.ts";
// The broker loads it for its first dead letter, and a simulation cannot wait for that.
import "../../broker/internode/own-produce.ts";
import { createAcls } from "../../client/admin/acls.ts";
import { alterConfigs } from "../../client/admin/configs.ts";
import { groupLags } from "../../client/admin/lag.ts";
import { readVerdict } from "../../services/doctor/read-verdict.ts";
import { numbered, Scenario } from "./scenario.ts";

setDefaultTimeout(120_000);
const scenario = (name, script, settings = {}) => test(name, () => Scenario.run(script, 1, settings));
const configure = (s, settings) => alterConfigs(s.cluster.site.client, "group", "jobs", Object.entries(settings));

/** A job whose value begins with "bad" throws. */
async function startWorker(s, options = {}, config = {}) {
  const { kafka, lines } = s.cluster.process();
  const worker = { consumer: kafka.shareConsumer({ groupId: "jobs", ...config }), lines, done: [], failed: [] };
  await worker.consumer.subscribe({ topics: ["t"] });
  await worker.consumer.run({
    ...options,
    async eachMessage(payload) {
      const value = String(payload.message.value);
      await options.eachMessage?.(payload);
      worker[value.startsWith("bad") ? "failed" : "done"].push(value);
      if (value.startsWith("bad")) throw new Error("It always fails.");
    },
  });
  return worker;
}

/** A group acquires whole batches, so one large batch would hide the limit of 2,000 records in flight. */
async function sendJobs(s, jobs) {
  for (let at = 0; at < jobs.length; at += 100) await s.send(jobs.slice(at, at + 100));
}

async function addDeadLetterQueue(s) {
  const featureUpdates = [{ feature: "share.version", maxVersionLevel: 2, allowDowngrade: false, upgradeType: 1 }];
  await s.cluster.site.client.sendToAny(UpdateFeatures, { timeoutMs: 5_000, featureUpdates, validateOnly: false });
  await s.cluster.site.createTopic("dlq.jobs", 1, { "errors.deadletterqueue.group.enable": "true" });
  await configure(s, { "errors.deadletterqueue.topic.name": "dlq.jobs" });
}

async function finishesWithLimit(s) {
  const { done, failed } = await startWorker(s);
  await sendJobs(s, ["bad", ...numbered("j", 2_999)]);
  await s.until(() => done.length === 2_999);
  await s.sleep(60_000);
  expect(failed).toHaveLength(3);
}

scenario("a group's delivery limit is obeyed", async (s) => {
  await configure(s, { "share.delivery.count.limit": "3" });
  await finishesWithLimit(s);
});

scenario("the broker's delivery limit is obeyed", finishesWithLimit, { "group.share.delivery.count.limit": "3" });

scenario(
  "a limit is obeyed by a worker that may not read it",
  async (s) => {
    await configure(s, { "share.delivery.count.limit": "3" });
    const acl = { resourceType: 3, resourceName: "jobs", patternType: 3 };
    const allowsRead = { principal: "User:*", host: "*", operation: 3, permissionType: 3 };
    await createAcls(s.cluster.site.client, acl, [allowsRead]);
    await finishesWithLimit(s);
  },
  {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
  },
);

scenario("status names a job that keeps failing, and its remedy lets the queue go on", async (s) => {
  const { client } = s.cluster.site;
  const findings = async () =>
    (await readVerdict(client, { connection: "", waitMs: 5_000 })).findings.filter(
      ({ code }) => code === "queue-held-up",
    );
  const { done } = await startWorker(s);
  await sendJobs(s, ["a", "bad", ...numbered("j", 2_998)]);
  await s.sleep(3_000);
  expect(await findings()).toEqual([]);
  await s.sleep(30_000);
  const [finding] = await findings();
  expect(finding).toMatchObject({ subject: "jobs", severity: "problem" });
  expect(finding.message).toContain("offset 1 of t-0");
  expect(finding.fix).toContain("--group jobs --add-config share.delivery.count.limit=5");
  await configure(s, { "share.delivery.count.limit": "5" });
  await s.until(() => done.length === 2_999);
  await s.until(async () => (await findings()).length === 0);
  expect((await groupLags(client, [{ groupId: "jobs", groupType: "share" }]))[0].lag).toBe(0);
});

for (const [workerCount, concurrency] of [
  [1, 1],
  [1, 8],
  [4, 8],
]) {
  scenario(`dead letters do not stall the other jobs (${workerCount} workers of ${concurrency})`, async (s) => {
    await addDeadLetterQueue(s);
    const workers = [];
    while (workers.length < workerCount) workers.push(await startWorker(s, { concurrency }));
    const jobs = numbered("j", 12_000).map((name, n) => (n % 2_400 === 7 ? `bad${n}` : name));
    const startMs = s.nowMs;
    await sendJobs(s, jobs);
    await s.until(() => workers.flatMap(({ done }) => done).length === 11_995);
    // In simulated time. The delays of a single job add up to more.
    expect(s.nowMs - startMs).toBeLessThan(4_000);
    await s.until(() => s.values("dlq.jobs")?.length === 5);
    expect(workers.flatMap(({ failed }) => failed)).toHaveLength(25);
  });
}

scenario("with a dead-letter queue, jobs outlast a failure of three seconds that hits every tenth", async (s) => {
  await addDeadLetterQueue(s);
  let backMs = null;
  const eachMessage = ({ message }) => {
    backMs ??= s.nowMs + 3_000;
    if (message.offset % 10 === 0 && s.nowMs < backMs) throw new Error("One tenant's database is away.");
  };
  const { done } = await startWorker(s, { eachMessage });
  await sendJobs(s, numbered("j", 3_000));
  await s.until(() => done.length === 3_000);
});

for (const worker of ["runs", "has a job of the old topic", "is stopped, and so is the broker"]) {
  scenario(`a queue gets all jobs of a topic that is created again, while its worker ${worker}`, async (s) => {
    const eachMessage = ({ message }) => (String(message.value) === "long" ? s.sleep(20_000) : undefined);
    const first = await startWorker(s, { concurrency: 2, eachMessage });
    await s.send([worker.startsWith("has") ? "long" : "old"]);
    await s.sleep(2_000);
    if (worker.includes("stopped")) await first.consumer.disconnect();
    await s.cluster.deleteTopic("t");
    if (worker.includes("stopped")) await s.sleep(1_000).then(() => s.cluster.outage(1_000));
    await s.cluster.createTopic("t", 2);
    await s.send(numbered("n", 50));
    const { done } = worker.includes("stopped") ? await startWorker(s) : first;
    await s.sleep(90_000);
    expect(done.filter((value) => value.startsWith("n")).sort()).toEqual(numbered("n", 50).sort());
  });
}

scenario("a new group still starts at the end of a topic that was created again", async (s) => {
  await s.cluster.recreateTopic("t", 2);
  await s.send(["old"]);
  const { done } = await startWorker(s);
  await s.send(["new"]);
  await s.sleep(5_000);
  expect(done).toEqual(["new"]);
});
