/** Our producer ids begin at a random block. Batches are equal byte for byte only if they begin at 0, as in Apache. */
import { resultOf } from "../../../protocol/own/messages/json-reply.ts";
import { AlterMirrorMetadata } from "../../../protocol/own/messages/mirrors.ts";
import { type Broker, startOdradek as start } from "../../../tests/harness/brokers.ts";
import { connect } from "../../../tests/harness/topics.ts";

export async function startOdradek(...options: Parameters<typeof start>): Promise<Broker> {
  const broker = await start(...options);
  const [host, port] = broker.controller.split(":");
  const client = await connect(broker.bootstrap);
  try {
    resultOf(await client.send({ host, port: Number(port) }, AlterMirrorMetadata, { change: "producerIds", from: 0 }));
  } finally {
    client.close();
  }
  return broker;
}
