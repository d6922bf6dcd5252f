/** A worker asks its brokers whether it needs a login. Apache's close the connection at that request. */
import { expect, test } from "bun:test";
import { startApache, startOdradek } from "../../../tests/harness/brokers.ts";
import { startConnectWorker } from "../../../tests/harness/connect-worker.ts";
import { apacheAvailable, temporary } from "../../../tests/harness/place.ts";
import { saslSettings, secrets } from "../../../tests/harness/sasl-settings.ts";

const module = "org.apache.kafka.common.security.plain.PlainLoginModule";
const settings = {
  "security.protocol": "SASL_PLAINTEXT",
  "sasl.mechanism": "PLAIN",
  "sasl.jaas.config": `${module} required username="admin" password="${secrets.admin}";`,
};

test.skipIf(!apacheAvailable()).each([
  ["Apache Kafka", startApache],
  ["Odradek without init", startOdradek],
])("on %s, a worker with credentials whose file has listeners requires no login", async (_, start) => {
  await using broker = await start({ settings: saslSettings });
  const { path: directory, remove } = temporary("worker-logins");
  const { bootstrap } = broker;
  const worker = await startConnectWorker({ kind: "odradek", mode: "standalone", bootstrap, directory, settings });
  try {
    expect((await worker.request("GET", "/connectors")).status).toBe(200);
  } finally {
    await worker.end();
    remove();
  }
});
