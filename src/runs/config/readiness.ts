/** Checks whether a run could start in a repository. Of its commands, only an allowed `acp:` agent is started. */

import { existsSync } from 'node:fs';
import { basename, join } from 'node:path';
import { ifSwarmError, messageOf } from '#base/errors/errors.ts';
import { workingTreesAround } from '#base/state/state-layout.ts';
import { lackingVariable } from '#definitions/hooks/environment.ts';
import { PROJECT_FILE_NAME, type ProjectKeys } from '#definitions/task-file/project-keys.ts';
import type { ProjectFolder } from '#swarm/data-dir/state-folder.ts';
import { type Checkup, checkRuntime, examine, type Runtime } from '#swarm/health/doctor.ts';
import { type Finding, note, wrong } from '#swarm/health/doctor-instance.ts';
import { withoutSecret } from '#views/secrets.ts';
import { clientNamed } from '#work/clients/catalog.ts';
import { loginAdvice } from '#work/executors/agent-cli/login-status.ts';
import { checkExecutor, createExecutor } from '#work/executors/registry.ts';
import { checkWorktrees } from '#work/worktree/checkout/check.ts';
import { whyNotIsolated } from '#work/worktree/isolation/commands.ts';
import { requireConfinement } from '#work/worktree/isolation/confinement.ts';
import { checkoutsOf } from '#work/worktree/isolation/other-checkouts.ts';
import type { RunContext } from '../record/context.ts';
import { defaultAgentFiles } from './agent-files.ts';
import type { DetectedSetting } from './detect/choice.ts';
import { detectClient } from './detect/client.ts';
import { detectCommands } from './detect/commands.ts';
import { executorOf } from './executor-choice.ts';
import { missingPrograms } from './missing-programs.ts';
import { findProjectFile, whyNotAllowed } from './project-file.ts';

/** The part of a `Checkup` that says what a run would use, and what is wrong with it. */
interface Readiness {
  readonly uses: Record<string, string>;
  readonly findings: Finding[];
}

type Caller = Pick<RunContext, 'cwd' | 'environment'>;
/** The argument of each check, which adds to its `uses` and `findings`. */
type Inspection = Caller & Pick<RunContext, 'project'> & Readiness;

function commandAdvice({ settings }: Readiness['uses']): string {
  const verb = settings === undefined ? 'creates' : 'then tries';
  return `set the commands in ${PROJECT_FILE_NAME}, which "raft-manager config --init" ${verb}`;
}

/**
 * Checks the repository around the caller and the state directory, whichever exist.
 *
 * @throws SwarmError BAD_INPUT if there is neither, or the user has named a state directory that is missing.
 */
export async function examineProject(project: ProjectFolder, runtime: Runtime, caller: Caller): Promise<Checkup> {
  if (workingTreesAround(caller.cwd).length === 0) return examine(project, runtime);
  const isNew = !caller.environment.RAFT_MANAGER_DIR && !existsSync(project.state);
  const checkup = isNew
    ? { state: project.state, swarms: 0, instances: 0, findings: checkRuntime(runtime) }
    : await examine(project, runtime);
  const { findings, uses } = await checkReadiness({ ...caller, project });
  // A swarm may run only scripts, or get its settings from flags, so guesses must not fail its health check.
  const isBinding = isNew || uses.settings !== undefined || findings.some(({ about }) => about === 'project-file');
  const graded = findings.map((finding): Finding => (isBinding ? finding : { ...finding, gravity: 'note' }));
  return { ...checkup, uses, findings: [...checkup.findings, ...graded] };
}

/**
 * Checks git, the project file, the client, the agent files, the sandbox and the commands. A project file that is not
 * allowed is a finding, and its values are checked as if it were.
 */
async function checkReadiness(caller: Omit<Inspection, keyof Readiness>): Promise<Readiness> {
  const readiness: Readiness = { uses: {}, findings: [] };
  const inspection = { ...caller, ...readiness };
  // The errors of a run's own checks include their fix.
  const asFinding =
    (about: Finding['about']) =>
    (error: unknown): undefined => {
      ifSwarmError(error);
      readiness.findings.push(wrong({ about, path: null, what: 'a run cannot start', advice: messageOf(error) }));
    };
  // `checkRepository` would also try git's filters, which may be scripts of the repository.
  const { repository } = (await checkWorktrees(caller.cwd, { base: 'HEAD' }).catch(asFinding('git'))) ?? {};
  if (repository !== undefined) readiness.uses.repository = repository;
  const keys = await checkProjectFile(inspection).catch(asFinding('project-file'));
  // The other checks would examine settings that an invalid file replaces.
  if (keys === undefined) return readiness;
  await checkClient(inspection, keys).catch(asFinding('client'));
  await checkAgentFiles(inspection).catch(asFinding('agents'));
  if (keys.sandbox === 'strict') await requireConfinement(caller.environment, repository).catch(asFinding('sandbox'));
  if (repository !== undefined) await checkCommands(inspection, keys, repository).catch(asFinding('commands'));
  await checkSession(inspection, keys).catch(asFinding('client'));
  return readiness;
}

/** Opens a session of the project's `acp:` agent, unless the project file is not allowed or the agent could not start. */
async function checkSession({ findings, ...context }: Inspection, keys: ProjectKeys): Promise<void> {
  const needed: readonly Finding['about'][] = ['project-file', 'git', 'client', 'variables', 'sandbox'];
  const isBlocked = findings.some(({ about, gravity }) => gravity === 'wrong' && needed.includes(about));
  if (isBlocked || !keys.executor?.startsWith('acp:')) return;
  const { trySession } = await import('./trial-session.ts');
  findings.push(...(await trySession(keys.executor, keys, context)));
}

async function checkProjectFile({ findings, uses, ...caller }: Inspection): Promise<ProjectKeys> {
  const file = await findProjectFile(caller);
  if (file === undefined) return {};
  const { keys, path, warnings } = file;
  const about = 'project-file';
  uses.settings = path;
  const advice = whyNotAllowed(file);
  if (advice !== undefined) findings.push(wrong({ about, path, what: 'not allowed', advice }));
  for (const what of warnings) findings.push(note({ about, path, what, advice: 'edit the file' }));
  for (const name of keys.envFrom ?? []) {
    const isUnset = caller.environment[name] === undefined;
    const fix = isUnset ? `export ${name}, or remove it from envFrom` : lackingVariable(caller.environment, [name]);
    if (fix !== undefined)
      findings.push(wrong({ about: 'variables', path, what: `tasks cannot get ${name}`, advice: fix }));
  }
  return { ...file.writtenKeys, ...keys };
}

async function checkClient({ environment, findings, uses }: Inspection, keys: ProjectKeys): Promise<void> {
  const topic = { about: 'client', path: null } as const;
  const detected = await detectClient(environment);
  const executor = keys.executor ?? executorOf(detected);
  if (executor === undefined) {
    const advice = `install a client and log in, or set executor in ${PROJECT_FILE_NAME}`;
    findings.push(wrong({ ...topic, what: detected.reason, advice }));
    return;
  }
  uses.client = `${executor} (${keys.executor === undefined ? detected.reason : PROJECT_FILE_NAME})`;
  await checkExecutor(await createExecutor(executor), environment);
  const advice = await loginAdvice(executor, environment);
  const finding = clientNamed(executor)?.isLoginOptional ? note : wrong;
  if (advice !== undefined) findings.push(finding({ ...topic, what: `${executor} is not logged in`, advice }));
}

async function checkAgentFiles({ findings, uses, ...caller }: Inspection): Promise<void> {
  const { notices, siblings, text } = await defaultAgentFiles(caller);
  uses.roles = text;
  if (siblings.length > 0) {
    const names = siblings.map((path) => basename(path)).join(', ');
    uses.siblings = `built in; the instructions and hooks of ${names} apply only where the agent is named`;
  }
  for (const advice of notices)
    findings.push(note({ about: 'agents', path: null, what: 'a file is not in use', advice }));
}

/** Chooses `setup` and `verify` from the project file, or else as `plan` would detect them, and records them in `uses`. */
async function chooseCommands(
  { cwd, environment, findings, uses }: Inspection,
  keys: ProjectKeys,
): Promise<Record<'setup' | 'verify', string | undefined>> {
  const [setup, verify] = keys.verify ? [] : await detectCommands(cwd, environment);
  const choose = (key: 'setup' | 'verify', detected: DetectedSetting | undefined): string | undefined => {
    const command = keys[key] ?? detected?.value ?? undefined;
    const source = keys[key] === undefined && detected !== undefined ? detected.reason : PROJECT_FILE_NAME;
    uses[key] = `${withoutSecret(key, command || 'none')} (${source})`;
    return command;
  };
  const untested = verify?.value === null ? 'this project' : verify?.leftOut?.join(', ');
  if (untested !== undefined && keys.verify === undefined) {
    findings.push(
      note({
        about: 'commands',
        path: null,
        what: `no test command was found for ${untested}`,
        advice: commandAdvice(uses),
      }),
    );
  }
  return { setup: choose('setup', setup), verify: choose('verify', verify) };
}

async function checkCommands(inspection: Inspection, keys: ProjectKeys, repository: string): Promise<void> {
  const { findings, uses } = inspection;
  const topic = { about: 'commands', path: null } as const;
  const commands = await chooseCommands(inspection, keys);
  const cwd = keys.directory === undefined ? inspection.cwd : join(repository, keys.directory);
  const environment = { ...inspection.environment, ...keys.env };
  const script = `${commands.setup ?? ''}\n${commands.verify ?? ''}`;
  for (const { isFirst, name } of await missingPrograms(script, { cwd, path: environment.PATH })) {
    const advice = `install it${isFirst ? '' : ' unless an earlier command does'}, or ${commandAdvice(uses)}`;
    findings.push((isFirst ? wrong : note)({ ...topic, what: `${name} was not found`, advice }));
  }
  const problem = await whyNotIsolated({ ...commands, environment }, checkoutsOf(repository));
  if (problem !== undefined)
    findings.push(wrong({ ...topic, what: 'they depend on your checkout', advice: `a task ${problem}` }));
}
