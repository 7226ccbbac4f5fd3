import { desiredStateForClaudeCode } from '#integrations/init/desired-state.ts';
import { type DesiredState, type Plan, planInit, planUndo } from '#integrations/init/plan.ts';

/** Files of a repository, by path. */
export type Files = Readonly<Record<string, string>>;

export const SETTINGS = '.claude/settings.json';
export const SERVERS = '.mcp.json';
export const AGENT = '.claude/agents/raft-manager.md';

export const DESIRED = desiredStateForClaudeCode({ version: '1.0.0' });

/** What is there after `init`, and what it said. */
export function init(files: Files, options: { readonly force?: boolean; readonly desired?: DesiredState } = {}) {
  const { force = false, desired = DESIRED } = options;
  return applied(
    files,
    planInit(desired, (path) => files[path], { force }),
  );
}

/** `trusts`: whether a text that only the manifest knows may be put back. */
export function undo(files: Files, { trusts = false } = {}) {
  return applied(
    files,
    planUndo(
      DESIRED,
      (path) => files[path],
      () => trusts,
    ),
  );
}

function applied(files: Files, plan: Plan) {
  const after: Record<string, string> = { ...files };
  for (const change of [...plan.changes, ...(plan.manifestChange === undefined ? [] : [plan.manifestChange])]) {
    if (change.after === undefined) delete after[change.path];
    else after[change.path] = change.after;
  }
  return { files: after as Files, plan };
}
