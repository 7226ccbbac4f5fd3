import { type Command, Option } from 'commander';
import { ifSwarmError, SwarmError } from '#base/errors/errors.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import { openTrustStore, runHooks } from '#work/executors/trust/hook-policy.ts';
import { EXIT, warn } from '../exit.ts';
import { jsonOption, type PlaceOptions, withExamples } from '../options.ts';
import { printJson, printLine, printLines, printResult, tableLines } from '../reach.ts';
import { loadTrustSubject, type TrustSubject } from '../trust-subject.ts';

/** Allows files of a repository. */
export function defineTrust(command: Command): void {
  command
    .argument('<files...>', `${PROJECT_FILE_NAME}, agent files, or files that name package registries, such as .npmrc`)
    .addOption(jsonOption())
    .addHelpText(
      'after',
      `\n"hooks deny" revokes this, and "hooks list" shows all decisions.\n\nExample:\n  raft-manager trust ${PROJECT_FILE_NAME}`,
    )
    .action(allowHooks);
}

/** Trust in the hooks of agent files, and running one by hand. */
export function defineHooks(hooks: Command): void {
  hooks
    .command('deny')
    .description('deny the commands and settings of the current version of these files')
    .argument('<files...>', 'as for "trust"')
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager hooks deny .claude/agents/builder.md')
    .action(denyHooks);
  hooks
    .command('list')
    .description('list the allowed and denied files on this machine')
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager hooks list --json')
    .action(listHooks);
  hooks
    .command('run')
    .description('run the hooks of one phase manually, as they would run for a task')
    .argument('<file>', 'agent file')
    .argument('<phase>', 'pre or post')
    .option('--task <text>', 'task description to pass to the hooks', 'tried by hand')
    .addOption(
      new Option('--success <value>', 'whether the task succeeded (post hooks only)')
        .choices(['true', 'false'])
        .default('true'),
    )
    .addOption(jsonOption())
    .addHelpText('after', '\nExample:\n  raft-manager hooks run .claude/agents/builder.md pre --task "build the site"')
    .action(runHooksByHand);
  withExamples(hooks, 'raft-manager hooks list');
}

/** Shows what will be allowed, and allows it. */
async function allowHooks(files: readonly string[], options: PlaceOptions): Promise<void> {
  const subjects = await Promise.all(files.map(loadTrustSubject));
  for (const { allow, lines, notices, source } of subjects) {
    if (!options.json) printLines(lines);
    for (const notice of notices) warn(notice);
    await allow();
    if (!options.json) printLine(`allowed: ${source.path}`);
  }
  if (options.json) printJson(subjects.map((one) => ({ ...decided(one, 'allowed'), ...one.details })));
  await warnOfRestart(subjects.map(({ source }) => source.path)).catch(ifSwarmError);
}

/** Says if the project's running swarm needs a restart to use these files. */
async function warnOfRestart(paths: readonly string[]): Promise<void> {
  const { restartNotices } = await import('#swarm/hosting/agent-notices.ts');
  for (const notice of await restartNotices(standingSwarm(openProject()), paths, process.env)) warn(notice);
}

async function denyHooks(files: readonly string[], options: PlaceOptions): Promise<void> {
  const subjects = await Promise.all(files.map(loadTrustSubject));
  const store = openTrustStore();
  for (const { source } of subjects) await store.deny(source);
  const decisions = subjects.map((subject) => decided(subject, 'denied'));
  printResult(options, decisions, () => decisions.map(({ path }) => `denied: ${path}`));
}

function decided({ source }: TrustSubject, decision: 'allowed' | 'denied') {
  return { path: source.path, sha256: source.sha256, decision };
}

async function listHooks(options: PlaceOptions): Promise<void> {
  const decisions = openTrustStore().list();
  printResult(options, decisions, () =>
    tableLines(decisions, [
      { title: 'DECISION', value: ({ decision }) => decision },
      { title: 'SHA-256', value: ({ sha256 }) => sha256.slice(0, 12) },
      { title: 'DECIDED', value: ({ decidedAt }) => decidedAt },
      { title: 'FILE', value: ({ path }) => path },
    ]),
  );
}

interface RunOptions extends PlaceOptions {
  readonly task: string;
  readonly success: 'true' | 'false';
}

/** Runs the hooks of one phase in this terminal, under the same rules as around a task. */
async function runHooksByHand(file: string, phase: string, { json, task, success }: RunOptions): Promise<void> {
  if (phase !== 'pre' && phase !== 'post') {
    throw new SwarmError('BAD_INPUT', `expected "pre" or "post", got "${phase}"`);
  }
  const definition = await loadAgentFile(file);
  const interrupted = new AbortController();
  process.once('SIGINT', () => interrupted.abort());
  const report = await runHooks(definition, {
    phase,
    task,
    outcome: success === 'true' ? 'succeeded' : 'failed',
    signal: interrupted.signal,
    onOutput: (text) => json || process.stdout.write(text),
  });
  if (report.outcome !== 'succeeded') process.exitCode = EXIT.failed;
  if (json) return printJson(report);
  if (definition.hooks[phase].length === 0) return printLine(`${definition.name} has no ${phase} hook`);
  if (report.outcome === 'succeeded') return;
  warn(`${phase} hook ${report.outcome}: ${report.reason ?? ''}`);
}
