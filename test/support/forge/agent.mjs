/**
 * The agent of `FollowedProject`. A planned task writes the file of its id. A repair runs the line `do: SCRIPT` of each
 * comment and report, answers a comment with its line `say: ANSWER` or else as changed, and ends as its line `end: MARKER`
 * says. It resolves a conflict by keeping both sides.
 */
import { execFileSync } from 'node:child_process';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';

const [here, promptFile] = process.argv.slice(2);
const { RAFT_MANAGER_RUN: run, TASK_ID: id } = process.env;
const bash = (script) => execFileSync('bash', ['-c', script], { encoding: 'utf8', env: { ...process.env, here } });
const print = (line) => process.stdout.write(`${line}\n`);

if (/^(?:repair|land)/.test(id)) repair(readFileSync(promptFile, 'utf8'));
else writeFileSync(`${id}.txt`, `${id}\n`);

function repair(message) {
  const { prompt } = JSON.parse(/^task: (.*)$/m.exec(message)[1]);
  const followUp = /^notes: .*/m.exec(message)?.[0] ?? '';
  appendFileSync(`${here}/prompts`, `### ${run}/${id}\n${prompt}\n${followUp}\n`);
  appendFileSync(`${here}/environments`, JSON.stringify(process.env));
  bash('[ ! -e "$here/during-repair" ] || . "$here/during-repair"');
  bash(`for file in $(git diff --name-only --diff-filter=U); do
    sed -i.old -e '/^|||||||/,/^=======/d' -e '/^[<>]\\{7\\}/d' "$file"; rm "$file.old"; done`);
  let ending;
  const blocks = /^===== BEGIN (?:comment (\d+)|failed check) (\S+)\n(.*?)\n===== END [^\n]* \2$/gms;
  for (const [, number, , text] of prompt.matchAll(blocks)) {
    const lineOf = (word) => new RegExp(`^${word}: (.*)$`, 'm').exec(text)?.[1];
    bash(lineOf('do') ?? '');
    if (number && lineOf('say') !== 'nothing') print(`[${number}] ${lineOf('say') ?? 'changed: done as asked'}`);
    if (followUp === '') ending ??= lineOf('end');
  }
  print(ending ?? (bash('git status --porcelain') === '' ? 'NO CHANGES: nothing to change' : 'DONE'));
}
