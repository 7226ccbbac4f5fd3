import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Command } from 'commander';
import { isSandboxDisabled, sandboxProblem } from '../../sandbox/availability.ts';
import { plain } from '../../shell/plain-text.ts';
import { openProject } from '../../swarm/data-dir/state-folder.ts';
import { type Checkup, examine } from '../../swarm/health/doctor.ts';
import { type Finding, note, type Remark, wrong } from '../../swarm/health/doctor-instance.ts';
import { EXIT } from '../exit.ts';
import { jsonOption, type PlaceOptions } from '../options.ts';
import { nodeRange } from '../own-package.ts';
import { printResult, tableOptions } from '../reach.ts';
import { noColours } from '../view/table.ts';

/** Checks a state folder and explains what is wrong with it. */
export function defineDoctor(command: Command): void {
  command
    .argument(
      '[dir]',
      'state directory, swarm directory or project (default: RAFT_MANAGER_DIR, or .raft-manager in this project)',
    )
    .option('--sandbox', 'check only that the sandbox works on this machine; needs no state directory')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
Reads every log and snapshot in full. It repairs nothing, and is safe to run
while the swarm is running.

Exit codes: 1 problems were found, 2 there is nothing to check.

Example:
  raft-manager doctor .raft-manager`,
    )
    .action(executeDoctor);
}

async function executeDoctor(dir: string | undefined, options: PlaceOptions & { sandbox?: true }): Promise<void> {
  if (options.sandbox) return checkSandboxOnly(options);
  const project = openProject({
    dir: stateOf(dir),
    // The report names each folder that cannot be read.
    expectAccess: () => undefined,
  });
  const found = await examine(project, { version: process.versions.node, range: nodeRange() });
  // Not an error, because only `sandbox: strict` requires one.
  const sandbox = isSandboxDisabled(process.env) ? [] : await sandboxRemarks();
  const checkup = { ...found, findings: [...found.findings, ...sandbox.map((remark) => note(remark))] };
  const isWell = checkup.findings.every(({ gravity }) => gravity === 'note');
  printResult(options, { well: isWell, ...checkup }, () => checkupLines(checkup));
  process.exitCode = isWell ? EXIT.ok : EXIT.failed;
}

async function checkSandboxOnly(options: PlaceOptions): Promise<void> {
  const findings = (await sandboxRemarks()).map((remark) => wrong(remark));
  const isWell = findings.length === 0;
  printResult(options, { well: isWell, findings }, () => (isWell ? ['the sandbox works'] : findings.flatMap(told)));
  process.exitCode = isWell ? EXIT.ok : EXIT.failed;
}

async function sandboxRemarks(): Promise<readonly Remark[]> {
  const advice = await sandboxProblem(process.env);
  const what = 'no sandbox is available: "auto" keeps the allow-lists of agents, and "strict" does not start';
  return advice === undefined ? [] : [{ about: 'sandbox', path: null, what, advice }];
}

/** The state folder of a project, where `dir` is one. */
function stateOf(dir: string | undefined): string | undefined {
  if (dir === undefined) return undefined;
  const inside = join(dir, '.raft-manager');
  return existsSync(inside) ? inside : dir;
}

function checkupLines({ findings, instances, state, swarms }: Checkup): readonly string[] {
  const count = (gravity: Finding['gravity']): number => findings.filter((one) => one.gravity === gravity).length;
  const looked = `${plain(state)}: checked swarms: ${swarms}, instances: ${instances}`;
  return [...findings.flatMap(told), `${looked}; wrong: ${count('wrong')}, notes: ${count('note')}`];
}

function told({ about, advice, gravity, instance, path, what }: Finding): readonly string[] {
  const { paint = noColours } = tableOptions();
  const head = gravity === 'wrong' ? paint('red', 'WRONG') : 'note ';
  const who = instance === null ? '' : ` ${instance}`;
  // Most messages name the path already.
  const where = path === null || what.includes(path) ? '' : `${path}: `;
  return [`${head} ${about}${who}: ${plain(`${where}${what}`)}`, `      ${plain(advice)}`];
}
