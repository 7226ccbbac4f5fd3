// The tools of the scripted agent. They act on the task's worktree, and print each call as coding agents do.

import { spawnSync } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

/** Slows the agent down to a pace that can be followed on the board. The order of events does not depend on it. */
const STEP_MS = 300;
const POLL_MS = 50;

export async function say(message) {
  console.log(message);
  await sleep(STEP_MS);
}

export async function read(path) {
  await say(`→ Read: ${path}`);
  return readFileSync(path, 'utf8');
}

/** Writes the version of `path` that is in `changes/CHANGE/`. */
export async function write(change, path) {
  const tool = existsSync(path) ? 'Edit' : 'Write';
  writeFileSync(path, readFileSync(new URL(`changes/${change}/${path}`, import.meta.url)));
  await say(`→ ${tool}: ${path}`);
}

/** Runs the given test files, or all. Throws if a test fails. */
export async function runTests(...files) {
  console.log(`→ Bash: ${['node --test', ...files].join(' ')}`);
  const { status, stdout } = spawnSync(process.execPath, ['--test', '--test-reporter=tap', ...files], {
    encoding: 'utf8',
  });
  if (status !== 0) throw new Error(`the tests failed:\n${stdout}`);
  await say(`Tests passed: ${/^# pass (\d+)$/m.exec(stdout)?.[1]}`);
}

/** Calls a function of the shop in a new process. Returns its result or its error, as text. */
export async function call(path, name, ...args) {
  const expression = `${name}(${JSON.stringify(args).slice(1, -1)})`;
  const code = `import('./${path}').then(({ ${name} }) => ${expression}).then(String, String).then(console.log)`;
  const result = spawnSync(process.execPath, ['--eval', code], { encoding: 'utf8' }).stdout.trim();
  await say(`→ Call: ${expression}\n${result}`);
  return result;
}

/** Waits until the demo has seen an event in the log, and has created the file `cues/NAME` for it. */
export async function waitFor(name) {
  // Throws once the demo has removed its files, so that no agent outlives it.
  while (!readdirSync(new URL('cues', import.meta.url)).includes(name)) await sleep(POLL_MS);
}

/** The final message. Without `commit`, the commit message of the previous round stays. */
export function done(summary, commit) {
  console.log([summary, 'DONE', ...(commit === undefined ? [] : [`COMMIT: ${commit}`])].join('\n'));
}

/** The final message of a conversation that answers a question. */
export function verdict(answer) {
  console.log(`VERDICT ${process.env.RAFT_REVIEW_ID}: ${JSON.stringify(answer)}`);
}
