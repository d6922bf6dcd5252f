/** The SCRAM users, and the dialogs that create them, change their passwords and delete them. */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { ScramMechanism, User } from "../../src/services/http/admin-types.ts";
import { API, request } from "../lib/api.ts";
import { count } from "../lib/format.ts";
import { May } from "../lib/permissions.tsx";
import { type Query, withQuery } from "../lib/router.ts";
import { session } from "../lib/session.ts";
import { useStore } from "../lib/store.ts";
import { FormDialog, openDialog } from "../ui/dialog.tsx";
import { type FormValues, Input, Search, Select } from "../ui/fields.tsx";
import { useForce } from "../ui/force.tsx";
import { Icon } from "../ui/icon.tsx";
import { Badge, Card, Empty, Notice, PageHeader } from "../ui/layout.tsx";
import { PagedTable, usePage } from "../ui/paged-table.tsx";
import type { Column } from "../ui/table.tsx";

const PATH = `${API}/users`;
const mechanisms: readonly ScramMechanism[] = ["SCRAM-SHA-512", "SCRAM-SHA-256"];

/** The name goes into a parameter: a browser drops "." and ".." from a path. Without one, the user would be "-". */
function userPath(name: string, query: Query, suffix = ""): string {
  if (name === "") throw new Error("Give the user's name.");
  return withQuery(`${PATH}/-${suffix}`, { id: name, ...query });
}

export function UsersPage(): JSX.Element {
  const page = usePage<User>(PATH);
  const hasSessions = useStore(session)?.authenticated;
  const empty = (
    <Empty title="No SCRAM users yet">
      <p>Users of PLAIN, OAuth, Kerberos and client certificates are not stored in the cluster.</p>
    </Empty>
  );
  return (
    <>
      <PageHeader title="Users" detail={page.data && <Badge>{count(page.data.total)}</Badge>}>
        {hasSessions && (
          <May do="ALTER">
            <button type="button" onClick={() => openDialog(<EndSessions />)}>
              End sessions
            </button>
          </May>
        )}
        <May do="ALTER">
          <button type="button" class="primary" onClick={() => openDialog(<CreateUser />)}>
            <Icon name="plus" /> Create user
          </button>
        </May>
      </PageHeader>
      <Card actions={<Search label="Search users" />}>
        <PagedTable page={page} columns={columns} keyOf={({ name }) => name} empty={empty} />
      </Card>
    </>
  );
}

const columns: Column<User>[] = [
  { title: "Name", class: "wrap", cell: ({ name }) => name },
  {
    title: "Mechanisms",
    class: "wrap",
    cell: ({ credentials }) =>
      credentials.map(({ mechanism, iterations }) => (
        <span key={mechanism} title={`${count(iterations)} iterations`}>
          <Badge>{mechanism}</Badge>{" "}
        </span>
      )),
  },
  {
    title: "Access",
    class: "optional",
    cell: ({ name }) => (
      <>
        <a href={withQuery("/acls", { q: `User:${name} ` })}>ACLs</a> ·{" "}
        <a href={withQuery("/quotas", { q: name })}>Quotas</a>
      </>
    ),
  },
  {
    title: "",
    class: "number",
    cell: (user) => (
      <div class="row end actions">
        <May do="ALTER">
          <button type="button" class="quiet" onClick={() => openDialog(<ChangePassword user={user} />)}>
            Password
          </button>
        </May>
        <May do="ALTER">
          <button type="button" class="quiet" onClick={() => openDialog(<DeleteUser user={user} />)}>
            Delete
          </button>
        </May>
      </div>
    ),
  },
];

function CreateUser(): JSX.Element {
  const [name, setName] = useState("");
  const [confirmation, onFailure] = useForce(name);
  const submit = async ({ mechanism, password, force }: FormValues): Promise<string> => {
    await request("PUT", userPath(name, { force, create: true }), { mechanism, password }).catch(onFailure);
    return `Created user ${name}`;
  };
  const onInput = (values: FormValues): void => setName(values.name?.trim() ?? "");
  return (
    <FormDialog title="Create a user" action="Create" submit={submit} onInput={onInput}>
      <div class="grid fields">
        <Input label="Name" name="name" required />
        <Input label="Password" name="password" type="password" required />
        <Select label="Mechanism" name="mechanism" options={mechanisms} />
      </div>
      <p class="muted">
        The user can log in at a SASL listener whose <code>sasl.enabled.mechanisms</code> has this mechanism.
      </p>
      {confirmation}
    </FormDialog>
  );
}

const useIsOwn = (name: string): boolean => useStore(session)?.principal === `User:${name}`;

/** Of every mechanism, so that the old password works with none. */
function ChangePassword({ user: { name, credentials } }: { user: User }): JSX.Element {
  const [confirmation, onFailure] = useForce();
  const submit = async ({ password, force }: FormValues): Promise<string> => {
    for (const each of credentials)
      await request("PUT", userPath(name, { force }), { ...each, password }).catch(onFailure);
    return `Changed the password of ${name}`;
  };
  return (
    <FormDialog title={`Password of ${name}`} action="Save" submit={submit}>
      <Input label="New password" name="password" type="password" required />
      <p class="muted">Connections and sessions with the old password are closed.</p>
      {confirmation}
    </FormDialog>
  );
}

function DeleteUser({ user: { name } }: { user: User }): JSX.Element {
  const [confirmation, onFailure] = useForce();
  const submit = async ({ force }: FormValues): Promise<string> => {
    await request("DELETE", userPath(name, { force })).catch(onFailure);
    return `Deleted user ${name}`;
  };
  return (
    <FormDialog title="Delete user?" action="Delete user" isDestructive submit={submit}>
      <p>
        <strong>{name}</strong> can no longer log in with SCRAM, and its connections are closed. Its ACLs and quotas
        stay, and apply to any later user of this name.
      </p>
      {useIsOwn(name) && (
        <>
          <Notice tone="warn" title="You are signed in as this user.">
            You lose your access at once. Make sure that another administrator can sign in.
          </Notice>
          <label class="check">
            <input type="checkbox" required /> Delete my own user
          </label>
        </>
      )}
      {confirmation}
    </FormDialog>
  );
}

function EndSessions(): JSX.Element {
  const submit = async ({ user = "" }: FormValues): Promise<string> => {
    const id = user.trim();
    await request("DELETE", userPath(id, {}, "/sessions"));
    return `Ended any sessions of ${id}`;
  };
  return (
    <FormDialog title="End a user's sessions" action="End sessions" isDestructive submit={submit}>
      <p>The user must sign in again, and gets the groups that it has then.</p>
      <Input label="User" name="user" placeholder="alice@example.org" required />
    </FormDialog>
  );
}
