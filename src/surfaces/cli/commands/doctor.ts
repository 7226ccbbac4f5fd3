import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { plain, plainLines } from '#base/shell/plain-text.ts';
import { stateOf } from '#base/state/state-layout.ts';
import { counted } from '#base/values/text.ts';
import { examineProject } from '#runs/config/readiness.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { replacedError, wasReplaced } from '#swarm/data-dir/running-record.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { type Checkup, examine } from '#swarm/health/doctor.ts';
import { type Finding, note, type Remark, wrong } from '#swarm/health/doctor-instance.ts';
import { isSandboxDisabled, sandboxProblem } from '#work/sandbox/availability.ts';
import { hasFileSandbox } from '#work/sandbox/file-sandbox.ts';
import { EXIT, warn } from '../exit.ts';
import { jsonOption, type PlaceOptions } from '../options.ts';
import { nodeRange, ownCommand } from '../own-package.ts';
import { printResult, tableOptions } from '../reach.ts';
import { noColours } from '../view/table.ts';

/** Checks the project and its state directory, and explains what is wrong. */
export function defineDoctor(command: Command): void {
  command
    .argument(
      '[dir]',
      'state directory, swarm directory or project (default: RAFT_MANAGER_DIR, or that of this project)',
    )
    .option('--sandbox', 'check only that the sandbox works on this machine; needs no state directory')
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `
Checks git, the client, the sandbox, raft-manager.yaml and the programs of setup
and verify, without running those. If you have trusted a raft-manager.yaml with
an acp: executor, it starts that agent as a run would, and opens a session
without a prompt. If there is a swarm, it reads every log and snapshot in full;
with a directory, it checks only that. It repairs nothing, and is safe to run
while the swarm is running.

Exit codes: 1 problems were found, 2 there is nothing to check.

Examples:
  raft-manager doctor
  raft-manager doctor ../other-project`,
    )
    .action(executeDoctor);
}

async function executeDoctor(dir: string | undefined, options: PlaceOptions & { sandbox?: true }): Promise<void> {
  if (options.sandbox) return checkSandboxOnly(options);
  const project = openProject({
    dir: stateIn(dir),
    allowReplaced: true,
    // The report names each folder that cannot be read.
    expectAccess: () => undefined,
  });
  if (wasReplaced(standingSwarm(project))) warn(replacedError(standingSwarm(project)).message);
  const runtime = { version: process.versions.node, range: nodeRange() };
  const caller = { cwd: process.cwd(), environment: process.env };
  const found = dir === undefined ? await examineProject(project, runtime, caller) : await examine(project, runtime);
  const isDisabled = isSandboxDisabled(process.env);
  // Not an error, because a run can do without one.
  const sandbox = isDisabled ? [] : await sandboxRemarks();
  const sandboxState = isDisabled ? 'disabled' : sandbox.length === 0 ? 'available' : 'not available';
  const checkup = {
    ...found,
    ...(found.uses && { uses: { ...found.uses, sandbox: sandboxState } }),
    findings: [...found.findings, ...sandbox.map((remark) => note(remark))],
  };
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
  const steps = hasFileSandbox(process.env) ? '' : ' and runs setup and verify with your rights';
  const what = `no sandbox is available: "auto" keeps the allow-lists of agents${steps}, and "strict" does not start`;
  return advice === undefined ? [] : [{ about: 'sandbox', path: null, what, advice }];
}

/** The state folder of a project, where `dir` is one. */
function stateIn(dir: string | undefined): string | undefined {
  if (dir === undefined) return undefined;
  const inside = stateOf(dir);
  return existsSync(inside) ? inside : dir;
}

function checkupLines({ findings, instances, state, swarms, uses = {} }: Checkup): readonly string[] {
  const count = (gravity: Finding['gravity']): number => findings.filter((one) => one.gravity === gravity).length;
  const looked = existsSync(state)
    ? [`checked ${counted(swarms, 'swarm')} and ${counted(instances, 'instance')} in ${plain(state)}`]
    : [];
  const verdict =
    count('wrong') === 0
      ? 'no problems found'
      : `${counted(count('wrong'), 'problem')} found; follow the advice above, then run "${ownCommand()} doctor" again`;
  const facts = Object.entries(uses).map(([name, value]) => `${name.padEnd(12)}${plain(value)}`);
  return [...facts, ...(facts.length === 0 ? [] : ['']), ...findings.flatMap(told), ...looked, verdict];
}

function told({ about, advice, gravity, instance, path, what }: Finding): readonly string[] {
  const { paint = noColours } = tableOptions();
  const head = gravity === 'wrong' ? paint('red', 'WRONG') : 'note ';
  const who = instance === null ? '' : ` ${instance}`;
  // Most messages name the path already.
  const where = path === null || what.includes(path) ? '' : `${path}: `;
  return [`${head} ${about}${who}: ${plain(`${where}${what}`)}`, ...plainLines(advice).map((line) => `      ${line}`)];
}
