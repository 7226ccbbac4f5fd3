/** Scripts that record what a run does to its repository, and block it at a chosen step. The product has no part in them. */
import { execFileSync } from 'node:child_process';
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { eventually, type Project } from '../process/harness.ts';
import { listProcesses } from '../processes.ts';

/** The way of the task `target`. A step blocks before its action; `enqueue`, `decide` and `record` after the last git call. */
export const STEPS = [
  'commit',
  'enqueue',
  'stack',
  'setup',
  'verify',
  'pin',
  'decide',
  'branch-update',
  'record',
  'post-hook',
  'landing',
  'landed',
] as const;

export type Step = (typeof STEPS)[number];

const REAL_GIT = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim();

/** `step NAME` blocks the first process that reaches the armed step, until the file `released` exists. */
const LIBRARY = `
await() { until [ -e "$T/$1" ]; do sleep 0.1; done; }
step() {
  [ -e "$T/armed-$1" ] && mv "$T/armed-$1" "$T/disarmed" 2>/dev/null || return 0
  echo $$ >"$T/blocked"
  await released
}
record_refs() {
  "$GIT" for-each-ref --format='ref %(tree) %(refname)' refs/heads/main 'refs/heads/raft/*/result' >>"$T/journal"
}`;

const GIT = `
case "$PWD: $* " in
  */target:*' commit '*) step commit ;;
  *' diff-tree -r --shortstat '*)
    for commit; do :; done
    "$GIT" "$@"; status=$?
    if "$GIT" cat-file -e "$commit:target.txt" 2>/dev/null; then step enqueue; fi
    exit $status ;;
  */merge*--raft:*' commit-tree '* | */merge*--raft:*' cherry-pick '*) step stack ;;
  *' merge --quiet --ff-only '*) before=landing after=landed ;;
  *' update-ref '*' --stdin '*)
    input=$(cat)
    set -f
    commit=$(echo "$input" | awk 'END { print $3 }')
    if "$GIT" cat-file -e "$commit:target.txt" 2>/dev/null; then
      case "$input" in
        'update refs/raft-manager/'*/staging/*) before=pin after=decide ;;
        'update refs/heads/raft/'*/result*) before=branch-update after=record ;;
      esac
    fi ;;
  *' update-ref '* | *' merge '* | *' reset '* | *' branch '* | *' fetch '*) after=none ;;
esac
[ -n "$input$after" ] || exec "$GIT" "$@"
step "$before"
if [ -n "$input" ]; then echo "$input" | "$GIT" "$@"; else "$GIT" "$@"; fi
status=$?
record_refs
step "$after"
exit $status`;

const SETUP = `case "$PWD: $TASK_IDS " in */merge*--raft:*' target '*) step setup ;; esac`;

/** `left` and `right` pass alone and fail together, until one of them is fixed. Nothing is verified before `open` exists. */
const VERIFY = `
await open
case " $TASK_IDS " in *' target '*) step verify ;; esac
echo "batch $TASK_IDS" >>"$T/journal"
if grep -qs 'port 80' left.txt && grep -qs 'port 80' right.txt; then echo 'port 80 is used twice'; exit 1; fi
if [ -z "$("$GIT" status --porcelain --ignored)" ]; then echo "passed $("$GIT" rev-parse 'HEAD^{tree}')" >>"$T/journal"; fi`;

/** The task `last` waits for the file `finish`. */
const AGENT = `
echo "call $TASK_ID" >>"$T/journal"
case $TASK_ID in
  left | right)
    if grep -q 'used twice' "$1"; then echo "fix $TASK_ID" >>"$T/journal"; port=81; else port=80; fi
    grep -qs 'port 81' "$TASK_ID.txt" || echo "port $port" >"$TASK_ID.txt" ;;
  last) await finish; echo last >last.txt ;;
  *) echo "$TASK_ID" >"$TASK_ID.txt" ;;
esac
echo "Add $TASK_ID"`;

const POST_HOOK = `[ "$TASK_ID" != target ] || step post-hook`;

/** For a remote, whose refs no client of the test updates directly. */
const POST_RECEIVE = `
record_refs
while read -r old new ref; do
  case $old:$ref in
    0000000000*) ;;
    */result) "$GIT" merge-base --is-ancestor "$old" "$new" || echo "rewound $old $new" >>"$T/journal" ;;
  esac
done`;

export type Scripts = Readonly<Record<'git' | 'setup' | 'verify' | 'agent' | 'post-hook' | 'post-receive', string>>;

/** Writes the scripts, and puts `git` on the project's PATH. Returns their paths. They append to the file `journal`. */
export function installScripts(project: Project): Scripts {
  mkdirSync(join(project.folder, 'bin'));
  project.env.PATH = `${join(project.folder, 'bin')}:${project.env.PATH}`;
  const install = (name: string, text: string): string => {
    const path = project.write(
      `bin/${name}`,
      `#!/bin/sh\nT='${project.folder}' GIT='${REAL_GIT}'${LIBRARY}\n${text}\n`,
    );
    chmodSync(path, 0o755);
    return path;
  };
  return {
    git: install('git', GIT),
    setup: install('setup', SETUP),
    verify: install('verify', VERIFY),
    agent: install('agent', AGENT),
    'post-hook': install('post-hook', POST_HOOK),
    'post-receive': install('post-receive', POST_RECEIVE),
  };
}

/** The rest of each journal line that starts with `kind`. */
export function journal(project: Project, kind: 'batch' | 'call' | 'fix' | 'rewound'): readonly string[] {
  const lines = project.read('journal').split('\n');
  return lines.filter((line) => line.startsWith(`${kind} `)).map((line) => line.slice(kind.length + 1));
}

/** The options of `run`, `up` and `agent` for the scripted agent. */
export function executorOf({ agent }: Scripts): readonly string[] {
  return ['--executor', `exec: ${agent} {promptFile}`];
}

/** Writes an agent file with the post hook. `trust` must accept it. */
export function writeAgentFile(project: Project, scripts: Scripts): string {
  const header = `name: writer\ndescription: writes\nhooks:\n  post: ${scripts['post-hook']}`;
  return project.write('writer.md', `---\n${header}\n---\nYou write files.\n`);
}

/** The first three form a batch that fails. `last` stays unfinished until the test writes the file `finish`. */
export function planWith({ setup, verify }: Scripts, first: readonly string[] = ['target', 'left', 'right']): object {
  const tasks = first.map((id) => ({ id, prompt: `write ${id}` }));
  return { setup, verify, tasks: [...tasks, { id: 'last', prompt: 'write last', dependsOn: ['left', 'right'] }] };
}

/** Lets the blocked script continue, and waits for its exit. */
export async function release(project: Project): Promise<void> {
  const blocked = Number(project.read('blocked'));
  project.write('released', '');
  await eventually('the blocked script to exit', () => !listProcesses().some(({ pid }) => pid === blocked));
}
