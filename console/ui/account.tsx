/** The user's name, signing out, and the notice that a session has ended. */

import type { JSX } from "preact";
import { ACCEPTED, API, isSignedOut, request } from "../lib/api.ts";
import { withBasePath } from "../lib/base-path.ts";
import { currentUrl, withQuery } from "../lib/router.ts";
import { session } from "../lib/session.ts";
import { useStore } from "../lib/store.ts";
import { FormDialog, openDialog } from "./dialog.tsx";
import { Notice } from "./layout.tsx";

export function Account(): JSX.Element | null {
  const user = useStore(session);
  if (!user?.authenticated) return null;
  return (
    <div class="row account">
      <span class="principal muted" title={user.groups.join(", ")}>
        {user.principal}
      </span>
      {user.isSignedIn && (
        <button type="button" class="quiet" onClick={() => openDialog(<SignOut />)}>
          Sign out
        </button>
      )}
    </div>
  );
}

function SignOut(): JSX.Element {
  const submit = async (): Promise<null> => {
    const result = await request("DELETE", `${API}/session`).catch((failure) => {
      if (!isSignedOut.value) throw failure; // otherwise the session has ended already
    });
    location.assign(withBasePath(`/auth/signed-out${result === ACCEPTED ? "?pending" : ""}`));
    return null;
  };
  return (
    <FormDialog title="Sign out?" action="Sign out" submit={submit}>
      <p>This ends your sessions of this console in every browser.</p>
    </FormDialog>
  );
}

/** It does not redirect, which would lose what the user is typing. */
export function SessionEnded(): JSX.Element | null {
  const [user, hasEnded, { pathname, search }] = [useStore(session), useStore(isSignedOut), useStore(currentUrl)];
  if (!hasEnded || !user?.isSignedIn) return null;
  return (
    <Notice tone="warn" title="Your session has ended.">
      <a
        href={withQuery(user.hasPassword ? "/auth/password" : "/auth/login", { next: pathname + search })}
        target="_self"
      >
        Sign in again
      </a>
    </Notice>
  );
}
