/** The scripts of Kafka and ZooKeeper that are other spellings of the server commands. */

/** `kafka-storage.sh …` is `storage …`, and a start script in the foreground is `start …`. */
export function serverArguments(argv: readonly string[]): readonly string[] {
  const [word = "", ...rest] = argv;
  if (/^kafka-storage(\.sh)?$/.test(word)) return ["storage", ...rest];
  if (rest.length === 0 || rest.some((each) => /^--?(daemon|help|h|version)$/.test(each))) return argv;
  if (/^(server-start|kafka-server-start(\.sh)?)$/.test(word)) return ["start", ...rest];
  if (/^zookeeper-server-start(\.sh)?$/.test(word)) return ["start", "--zookeeper", ...rest];
  return argv;
}

/** Such a start has to find its file first: see `zkServerArguments`. */
export const isZkServerStart = ([word = "", action]: readonly string[]): boolean =>
  /^(zk-server|zkServer(\.sh)?)$/.test(word) && action === "start-foreground";
