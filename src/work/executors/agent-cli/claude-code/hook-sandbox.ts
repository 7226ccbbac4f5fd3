/**
 * Runs the hooks of Claude Code in the file sandbox under `auto`, because they often start tests that an agent has written.
 * They are the user's own, so nothing is hidden from them, and the client's directory, git and the state stay writable.
 */
import { dirname } from 'node:path';
import { ifSystemError, orElse } from '#base/errors/errors.ts';
import { mkdirSync } from '#base/shell/files.ts';
import { shellWord } from '#base/values/shell-word.ts';
import { PERMISSION_EVENTS } from '#definitions/agents/client-keys.ts';
import { WRITE_REFUSED } from '../../../sandbox/blocked.ts';
import { fileSandboxPrefix } from '../../../sandbox/file-sandbox.ts';
import { canonical } from '../../../sandbox/paths.ts';
import { withGitAndState } from '../../../worktree/isolation/user-commands.ts';
import { pnpmDefaults, systemBash } from '../../permissions/command-guard.ts';
import type { ClientCall } from '../client.ts';
import { homeOf } from '../settings-files.ts';
import { directoryOf } from './descriptor.ts';

/**
 * A bash script that runs its arguments, and exits with 2 if the sandbox has made them fail. The client would ignore any
 * other code, although the hook may have ended before its check. The errors go to a file, because a process that the hook
 * leaves running would keep a pipe open.
 */
const FAIL_CLOSED = `file=$(command -p mktemp) && exec 3>>"$file" 4<"$file" && command -p rm "$file" || exit 2
"$@" 2>&3 3>&- 4<&-
code=$? errors=$(command -p cat <&4)
[[ -z $errors ]] || printf '%s\\n' "$errors" >&2
shopt -s nocasematch
refused=${shellWord(`^bwrap: |${WRITE_REFUSED.source.replaceAll('\\b', '')}`)}
[[ $code != 0 && $errors =~ $refused ]] || exit $code
echo "hooks cannot write to the home directory or the user's checkout; the user can set sandboxPaths" >&2
exit 2`;

/**
 * The lines for `prefixScript` that confine a hook; undefined outside a worktree under `auto`.
 *
 * Hooks that decide about a tool call are left out: many catch every error and exit with 0, so a refused write to their
 * log would allow the call. The event is known only from the hook's input, which is read and then supplied again.
 */
export function hookSandboxLines({
  environment,
  execution,
}: Pick<ClientCall, 'environment' | 'execution'>): string | undefined {
  const { confinement, cwd, sandbox, worktree } = execution;
  if (confinement?.mode !== 'auto' || worktree === undefined) return undefined;
  const root = worktree.root ?? cwd;
  const base = sandbox ?? confinement.policyIn(root);
  const own = canonical(directoryOf(environment, homeOf(environment)));
  // The sandbox shows only the entries that the home directory has now, and hooks read the client's transcript.
  orElse(() => mkdirSync(own, { recursive: true, mode: 0o700 }), ifSystemError);
  const opened = { ...base, masks: [], unreadable: [], writable: [...base.writable, own], unlistable: [dirname(own)] };
  const policy = withGitAndState(opened, root, environment.RAFT_MANAGER_DIR);
  const guard = [systemBash(), '-pc', FAIL_CLOSED, 'bash', ...fileSandboxPrefix(policy, confinement.environment)];
  return `if [[ $CLAUDE_CODE_CHILD_SESSION ]]; then
  input=$(command -p cat) && exec < <(printf '%s\\n' "$input") || exit 2
  [[ $input =~ \\"hook_event_name\\":\\ *\\"([A-Za-z]+) ]]
  case \${BASH_REMATCH[1]} in
    ${PERMISSION_EVENTS.join(' | ')}) ;;
    *) ${[...pnpmDefaults(execution, base), `guard=(${guard.map(shellWord).join(' ')})`].join('\n')} ;;
  esac
fi`;
}
