/** Runs many histories on one server. */
import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { eachCase } from "../../../../base/testing/long.ts";
import { checkModel, NO_TEST_TIMEOUT } from "../../../../base/testing/model.ts";
import type { Dialect, Sandbox } from "./dialect.ts";
import { icebergEndState } from "./migrations/iceberg.ts";
import { type JdbcServer, jdbcEndState } from "./migrations/jdbc.ts";
import { type EndState, migrationModel } from "./migrations/model.ts";
import { captureModel } from "./model.ts";

const GAP_COUNTS = ["a sink asked for a snapshot", "a sink started late"];

export function historyTest<Server extends JdbcServer & { dispose(): Promise<void> }>(
  name: string,
  isInstalled: boolean,
  start: () => Promise<Server>,
  dialectOf: (server: Server) => Promise<Dialect>,
  failing?: Dialect,
): void {
  describe.skipIf(!isInstalled)(`on ${name}`, () => {
    let server: Server;
    let dialect: Dialect;

    beforeAll(async () => {
      server = await start();
      dialect = await dialectOf(server);
    });
    afterAll(() => server?.dispose());

    test(
      "the topics equal the tables after any history",
      async () => {
        const options = {
          seeds: 5,
          longSeeds: 30,
          mustReach: ["altered", "prepared and committed", "a hidden column was migrated"],
        };
        const { histories, counts } = await checkModel(
          captureModel(() => dialect),
          options,
        );
        expect(counts["the task failed"] ?? 0).toBeLessThan(Math.max(2, histories / 20));
      },
      NO_TEST_TIMEOUT,
    );

    test(
      "the JDBC sink's copies equal the tables after any migrations",
      async () => {
        const model = migrationModel(dialect, (box) => jdbcEndState(box, server, dialect.name));
        const mustReach = ["Django", "Prisma", "Rails", "Flyway", "a reading ended", ...GAP_COUNTS];
        await checkModel(model, { seeds: 3, longSeeds: 10, mustReach });
      },
      NO_TEST_TIMEOUT,
    );

    test(
      "the Iceberg sink's copies equal the tables after any migrations",
      async () => {
        const options = { seeds: 2, longSeeds: 10, mustReach: ["a reading ended", ...GAP_COUNTS] };
        await checkModel(
          migrationModel(dialect, () => icebergEndState()),
          options,
        );
      },
      NO_TEST_TIMEOUT,
    );

    // The usual run has two histories, in PostgreSQL.
    eachCase(test, failing ? { always: ["JDBC"], long: ["Iceberg"] } : { always: [], long: ["JDBC", "Iceberg"] })(
      "after disruptions, each %s copy is equal or has a state that says why not",
      async (sink) => {
        const jdbc = async (box: Sandbox): Promise<EndState> => {
          if (failing === undefined) return jdbcEndState(box, server, dialect.name);
          // The copies are on this server, which does not fail.
          const own = await dialect.open({} as never);
          const end = await jdbcEndState(own, server, dialect.name);
          return { ...end, close: () => end.close().then(own.close) };
        };
        const model = migrationModel(failing ?? dialect, sink === "JDBC" ? jdbc : () => icebergEndState(), true);
        const mustReach = [
          "lose the position",
          "a reading was abandoned",
          ...(failing ? ["change the publication", "fail over"] : []),
        ];
        await checkModel(model, { seeds: 2, longSeeds: 5, mustReach });
      },
      NO_TEST_TIMEOUT,
    );
  });
}
