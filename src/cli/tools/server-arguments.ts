/** The scripts of Kafka and ZooKeeper that are other spellings of the server commands. */
import { type ScriptPlace, zooConfigPath } from "./zookeeper/config-path.ts";

/** `kafka-storage.sh …` is `storage …`, and a start script in the foreground is `start …`. */
export function serverArguments(argv: readonly string[], place: ScriptPlace): readonly string[] {
  const [word = "", ...rest] = argv;
  if (/^kafka-storage(\.sh)?$/.test(word)) return ["storage", ...rest];
  if (rest.length === 0 || rest.some((each) => /^--?(daemon|help|h|version)$/.test(each))) return argv;
  if (/^(server-start|kafka-server-start(\.sh)?)$/.test(word)) return ["start", ...rest];
  if (/^zookeeper-server-start(\.sh)?$/.test(word)) return ["start", "--zookeeper", ...rest];
  const isZkServer = /^(zk-server|zkServer(\.sh)?)$/.test(word) && rest[0] === "start-foreground";
  return isZkServer ? ["start", "--zookeeper", zooConfigPath(rest[1], place), ...rest.slice(2)] : argv;
}
