// The topology of LatestValues.java. Arguments: bootstrap servers, application id, state directory.
import { Streams, StreamsBuilder } from "odradek/streams";

const [bootstrap, id, stateDirectory] = process.argv.slice(2);
let [lastMs, longestMs] = [0, 0];

/** The key "#" prints the longest time between two records since the last one. */
function time(key) {
  const nowMs = performance.now();
  if (lastMs > 0) longestMs = Math.max(longestMs, nowMs - lastMs);
  lastMs = nowMs;
  if (key !== "#") return;
  console.log(longestMs);
  [lastMs, longestMs] = [0, 0];
}

const builder = new StreamsBuilder();
builder
  .stream(`${id}-in`)
  .peek(time)
  .groupByKey()
  .reduce((_before, value) => value);
const app = new Streams(builder.build(), {
  "application.id": id,
  "bootstrap.servers": bootstrap,
  "state.dir": stateDirectory,
  "processing.guarantee": "exactly_once_v2",
});
process.stdin.on("data", () => app.close().then(() => console.log(0)));
await app.start();
