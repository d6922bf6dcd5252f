/** The routes of mirrors. Their bodies are the commands of ../mirror/types.ts without the action and the name. */
import type { MirrorChanges, MirrorCommand, MirrorDescription, Promotion } from "../mirror/types.ts";

type Options<Action> = Omit<Extract<MirrorCommand, { action: Action }>, "action" | "name">;

export interface MirrorBody extends MirrorChanges {
  /** Instead of `source`: the text of a properties file. */
  readonly sourceConfig?: string | undefined;
}

export interface MirrorRoutes {
  "GET /api/v1/mirrors": { response: { readonly mirrors: readonly MirrorDescription[] } };
  "POST /api/v1/mirrors": { body: MirrorBody & { readonly name: string }; response: MirrorDescription };
  "GET /api/v1/mirrors/:mirror": { response: MirrorDescription };
  "PATCH /api/v1/mirrors/:mirror": { body: MirrorBody; response: MirrorDescription };
  "DELETE /api/v1/mirrors/:mirror": { query: Options<"delete">; response: Promotion };
  "POST /api/v1/mirrors/:mirror/pause": { body: Options<"pause">; response: MirrorDescription };
  "POST /api/v1/mirrors/:mirror/resume": { body: Options<"resume">; response: MirrorDescription };
  "POST /api/v1/mirrors/:mirror/promote": { body: Options<"promote">; response: Promotion };
  "POST /api/v1/mirrors/:mirror/switch": { body: Options<"switch">; response: Promotion };
  "POST /api/v1/mirrors/:mirror/cancel": { body: Options<"cancel">; response: MirrorDescription };
  "POST /api/v1/mirrors/:mirror/failover": { body: Options<"failover">; response: Promotion };
}

declare module "./api-types.ts" {
  interface Routes extends MirrorRoutes {}
}
