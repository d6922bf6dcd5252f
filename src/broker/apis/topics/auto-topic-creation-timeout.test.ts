import { expect, test } from "bun:test";
import type { Logger } from "../../../../base/ports.ts";
import { LiveConfig } from "../../config/live.ts";
import { parseStatic } from "../../config/static.ts";
import type { ControllerChannel } from "../../metadata/controller/channel.ts";
import { AutoTopicCreation } from "./auto-topic-creation.ts";

test("the controller has request.timeout.ms to create a topic automatically", () => {
  const given = parseStatic({ file: null, overrides: [["request.timeout.ms", "1234"]], workingDirectory: "/" });
  const requests: unknown[] = [];
  const send = (_: unknown, request: unknown) => new Promise(() => requests.push(request));
  const logger = {} as Logger;
  new AutoTopicCreation(new LiveConfig(given, logger), { send } as unknown as ControllerChannel, logger, {
    ticksMs: () => 0,
  }).create(["t"]);
  expect(requests).toMatchObject([{ timeoutMs: 1234 }]);
});
