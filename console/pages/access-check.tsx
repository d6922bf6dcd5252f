/** Answers whether a user may do something, and by which ACL. The question is in the URL. */

import type { JSX } from "preact";
import type { Access, AccessQuestion, MaskedView } from "../../src/services/http/admin-types.ts";
import { API } from "../lib/api.ts";
import { words } from "../lib/format.ts";
import { refreshAll, useResource } from "../lib/resource.ts";
import { setQuery, useQuery, withQuery } from "../lib/router.ts";
import { Loaded } from "../ui/failure.tsx";
import { Input, Select, valuesOf } from "../ui/fields.tsx";
import { Snippet } from "../ui/kafka.tsx";
import { Card, Notice } from "../ui/layout.tsx";
import { operations, resourceOf, resourceTypes } from "./acl-parts.tsx";

const CLUSTER_NAME = "kafka-cluster";

/** With `topic`, it asks only about that topic. */
export function AccessCheck({ topic }: { topic?: string }): JSX.Element {
  const query = useQuery();
  const { user, operation = "READ", from, groups } = query;
  const { type = "TOPIC", name = "" } = topic === undefined ? query : { name: topic };
  const onSubmit = (event: Event): void => {
    event.preventDefault();
    setQuery(valuesOf(event.currentTarget as HTMLFormElement));
    refreshAll();
  };
  const question = user && {
    principal: user.includes(":") ? user : `User:${user}`,
    operation,
    resourceType: type,
    resourceName: type === "CLUSTER" ? CLUSTER_NAME : name,
    ...(from && { host: from }),
    ...(groups && { groups }),
  };
  return (
    <Card title="Check access">
      <div class="stack toolbar">
        <form class="filters" onSubmit={onSubmit}>
          <Input label="May user" name="user" initial={user} placeholder="alice" required />
          <Select
            label="Do"
            name="operation"
            initial={operation}
            options={operations.filter(([each]) => each !== "ALL")}
          />
          {topic === undefined && <Select label="On" name="type" initial={type} options={resourceTypes} />}
          {topic === undefined && <Input label="Named" name="name" initial={name} placeholder="orders" />}
          <Input label="From address" name="from" initial={from} placeholder="Optional" />
          <Input label="Groups in its token" name="groups" initial={groups} placeholder="a, b" />
          <button type="submit">Check</button>
        </form>
        {question && question.resourceName === "" && <p class="muted">Name the {words(type)}.</p>}
        {question && question.resourceName !== "" && <Answer key={JSON.stringify(question)} question={question} />}
      </div>
    </Card>
  );
}

function Answer({ question }: { question: AccessQuestion }): JSX.Element {
  // Not polled: each check is audited, and may query the directory.
  const access = useResource<Access>(withQuery(`${API}/acls/check`, { ...question }), null);
  const { principal, operation, resourceType, resourceName, host } = question;
  return (
    <Loaded from={access}>
      {(answer) => (
        <>
          <Notice
            tone={answer.allowed ? "good" : "bad"}
            title={`${answer.allowed ? "Yes" : "No"}, ${answer.principal ?? principal} may ${answer.allowed ? "" : "not "}${words(operation)} ${words(resourceType)} ${resourceName}.`}
          >
            {reasonOf(answer, operation)}
            {answer.groups && ` Its groups: ${answer.groups.join(", ")}.`}
            {host === undefined && answer.reason !== "super-user" && (
              <span class="muted"> ACLs for particular addresses were not considered.</span>
            )}
          </Notice>
          {answer.caveat && (
            <Notice tone="warn" title="The user may have other groups.">
              {answer.caveat}
            </Notice>
          )}
          {answer.maskedView && <ViewAs view={answer.maskedView} />}
        </>
      )}
    </Loaded>
  );
}

function ViewAs({ view: { sample, note } }: { view: MaskedView }): JSX.Element {
  const lines = sample && [
    `key: ${sample.key}`,
    `value: ${sample.value}`,
    ...sample.headers.map(({ key, value }) => `headers.${key}: ${value}`),
  ];
  return (
    <>
      <Notice tone="neutral" title="It has a masked view.">
        {sample ? `This is how it sees offset ${sample.offset} of partition ${sample.partition}:` : note}
      </Notice>
      {lines && <Snippet text={lines.join("\n")} />}
    </>
  );
}

const memberships = { list: "the cluster's list", token: "its token", directory: "the directory" } as const;

function reasonOf({ allowed, reason, acl, membership }: Access, operation: string): JSX.Element | string {
  if (reason === "super-user") return "It is listed in super.users.";
  if (reason === "no-acl") return `The resource has no ACL, and allow.everyone.if.no.acl.found is ${allowed}.`;
  if (acl === null) return "The resource has ACLs, and none of them allows this.";
  return (
    <>
      An ACL {allowed ? "allows" : "denies"} {words(acl.operation)} for <code>{acl.principal}</code> on{" "}
      {resourceOf(acl)}
      {acl.host !== "*" && ` from ${acl.host}`}
      {acl.operation !== operation && acl.operation !== "ALL" && `, which implies ${words(operation)}`}
      {!allowed && "; a denial overrides every permission"}.
      {membership && ` The user is in that group by ${memberships[membership]}.`}
    </>
  );
}
