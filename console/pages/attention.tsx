/** On the overview: failed connectors, stalled groups and paused mirrors. What the user may not see is left out. */

import type { JSX } from "preact";
import type { Page } from "../../src/services/http/api-types.ts";
import type { ConnectorList } from "../../src/services/http/connect-types.ts";
import type { MirrorDescription } from "../../src/services/mirror/types.ts";
import { ApiError } from "../lib/api.ts";
import { count, plural } from "../lib/format.ts";
import { useAllows } from "../lib/permissions.tsx";
import { useResource } from "../lib/resource.ts";
import { groupUrl } from "../lib/router.ts";
import { Notice, type Tone } from "../ui/layout.tsx";
import { overviewRequests as requests } from "./overview-requests.ts";

const NAMED_MAX = 5;

interface NamedProps {
  readonly tone: Tone;
  readonly noun: string;
  readonly names: readonly string[] | undefined;
  readonly total?: number | undefined;
  readonly error: Error | null;
  urlOf(name: string): string;
}

function Named({ tone, noun, names = [], total = names.length, error, urlOf }: NamedProps): JSX.Element | null {
  // A node that does not respond, or a session that has ended, has a notice of its own.
  if (error instanceof ApiError && error.status !== null && error.status >= 500) {
    return (
      <Notice tone="warn" title={`Cannot check for ${noun}s.`}>
        {error.message}
      </Notice>
    );
  }
  if (total === 0 || error !== null) return null;
  return (
    <Notice tone={tone} title={`${plural(total, noun)}:`}>
      {names.slice(0, NAMED_MAX).map((name, n) => (
        <span key={name}>
          {n > 0 && ", "}
          <a href={urlOf(name)}>{name}</a>
        </span>
      ))}
      {total > NAMED_MAX && ` and ${count(total - NAMED_MAX)} more`}
    </Notice>
  );
}

const isPaused = ({ state, topics }: MirrorDescription): boolean =>
  state === "paused" || topics.some((topic) => topic.state === "paused");

export function Attention(): JSX.Element {
  const seesCluster = useAllows()("DESCRIBE");
  const connectors = useResource<ConnectorList>(
    seesCluster ? requests.connectors.path : null,
    requests.connectors.pollMs,
  );
  const groups = useResource<Page<{ id: string }>>(requests.stalled.path, requests.stalled.pollMs);
  const mirrors = useResource<{ mirrors: MirrorDescription[] }>(
    seesCluster ? requests.mirrors.path : null,
    requests.mirrors.pollMs,
  );
  const failed = connectors.data?.connectors.filter(({ state }) => state === "FAILED").map(({ name }) => name);
  const paused = mirrors.data?.mirrors.filter(isPaused).map(({ name }) => name);
  const under = (section: string) => (name: string) => `/${section}/${encodeURIComponent(name)}`;
  const connectorUrl = connectors.data?.isConfigured ? under("connectors") : () => "/connectors";
  return (
    <>
      <Named tone="bad" noun="failed connector" names={failed} error={connectors.error} urlOf={connectorUrl} />
      <Named
        tone="warn"
        noun="stalled group"
        names={groups.data?.items.map(({ id }) => id)}
        total={groups.data?.total}
        error={groups.error}
        urlOf={groupUrl}
      />
      <Named tone="warn" noun="paused mirror" names={paused} error={mirrors.error} urlOf={under("mirrors")} />
    </>
  );
}
