/** Writes a first `raft-manager.yaml`. It is not allowed yet, so it can hold a proposal until the user decides. */
import { isDeepStrictEqual } from 'node:util';
import { SwarmError } from '#base/errors/errors.ts';
import { rmSync, writeFileSync } from '#base/shell/files.ts';
import { present } from '#base/values/present.ts';
import { type Environment, lackingVariable } from '#definitions/hooks/environment.ts';
import { parseProjectFile } from '#definitions/task-file/project-file.ts';
import { PROJECT_FILE_NAME } from '#definitions/task-file/project-keys.ts';
import type { Usage } from '#domain/task/usage.ts';
import { checkRepository, findRepository } from '#work/worktree/checkout/check.ts';
import type { DetectedSetting } from '../config/detect/choice.ts';
import { detectCommands } from '../config/detect/commands.ts';
import { warnOfSharedModules } from '../config/maven-modules.ts';
import {
  findProjectFile,
  locateProjectFile,
  type ProjectFile,
  projectFilePath,
  readProjectFile,
} from '../config/project-file.ts';
import { withRequestedCommands } from '../planning/draft.ts';
import type { GoalRequest } from '../planning/goal-plan.ts';
import type { RunContext } from '../record/context.ts';
import { isInsideTask } from '../record/own-work.ts';
import { type ProjectSettings, projectFileText } from './file-text.ts';
import { type InitProposal, type PlannerOptions, proposeChecks } from './proposal.ts';

export interface InitRequest
  extends PlannerOptions,
    Pick<GoalRequest, 'sandbox' | 'sandboxHosts' | 'setup' | 'verify' | 'worktrees'> {
  /** The user accepts the detected commands unseen. That cannot confirm a proposal, so no planner is asked. */
  readonly yes?: boolean;
}

export interface ProjectDraft extends Pick<ProjectSettings, 'choices' | 'notes'> {
  readonly path: string;
  /**
   * Where the file's commands come from. `existing`: the file was already there. `accepted`: the request has given or
   * accepted every command. `suggested`: the user has yet to confirm them.
   */
  readonly origin: 'existing' | 'accepted' | 'suggested';
  /** The tokens and cost that the planner has used. */
  readonly usage?: Usage;
}

/**
 * Creates the project file for the whole repository, unless it exists. Runs none of its commands. If the planner is
 * missing or fails, the file has the detected commands, and a warning says why.
 *
 * @throws SwarmError BAD_INPUT without a commit, or if commands are given for an existing file; OWN_WORK; the reason of `signal`.
 */
export async function draftProjectFile(request: InitRequest, context: RunContext): Promise<ProjectDraft> {
  const { cwd, environment, warn } = context;
  const { sandbox, sandboxHosts, setup, signal, verify, worktrees, yes } = request;
  if (isInsideTask(environment)) {
    throw new SwarmError('OWN_WORK', `a task cannot set up ${PROJECT_FILE_NAME}; leave that to the user`);
  }
  const repository = await checkRepository(cwd, { worktrees });
  // Locating accepts an invalid file, which the user can then edit. Finding rejects a misnamed one.
  const existing = locateProjectFile(context) ?? (await findProjectFile(context))?.path;
  if (existing !== undefined) {
    if ((setup ?? verify) === undefined) return { path: existing, origin: 'existing', choices: [], notes: [] };
    throw new SwarmError('BAD_INPUT', `${existing} already exists; edit its commands, or delete it to start again`);
  }
  const choices = withRequestedCommands(await detectCommands(repository.repository, environment), request);
  const keys = sandbox === 'strict' ? present({ sandbox, sandboxHosts }) : {};
  const isAccepted = yes || (setup !== undefined && verify !== undefined);
  const answer = isAccepted
    ? undefined
    : await proposeChecks({ ...request, ...repository, choices, projectKeys: keys }, context).catch(
        (error: unknown) => {
          if (signal.aborted || !(error instanceof SwarmError)) throw error;
          warn(`using only detection, which does not read the project's CI: ${error.message}`);
          return undefined;
        },
      );
  signal.throwIfAborted();
  const detected = { choices, keys, notes: [] };
  const proposal = answer && (await withSafeVerify(answer.plan, repository.repository));
  const settings = proposal === undefined ? detected : withProposal(detected, proposal, environment);
  const content = { choices: withRequestedCommands(settings.choices, request), notes: settings.notes };
  const path = projectFilePath(cwd);
  writeFileSync(path, projectFileText({ ...settings, ...content }), { flag: 'wx' });
  return { path, origin: isAccepted ? 'accepted' : 'suggested', ...content, ...present({ usage: answer?.usage }) };
}

/** The proposal without a `verify` that the code of another task could pass. A note then says why it was left out. */
async function withSafeVerify(proposal: InitProposal, repository: string): Promise<InitProposal> {
  const { notes, setup, verify } = proposal;
  const warning = await warnOfSharedModules(repository, { setup: setup.command, verify: verify.command });
  if (warning === undefined) return proposal;
  return { ...proposal, verify: { ...verify, command: '' }, notes: [...notes, `Not used: the planner's ${warning}`] };
}

function withProposal(detected: ProjectSettings, proposal: InitProposal, environment: Environment): ProjectSettings {
  const choices = detected.choices.map((choice): DetectedSetting => {
    if (choice.what === 'client') return choice;
    const { command, source } = proposal[choice.what];
    if (command === '' || command === choice.value) return choice;
    return { what: choice.what, value: command, reason: `proposed by the planner from ${source}` };
  });
  // A variable that cannot be passed would stop every run.
  const names = [...new Set(proposal.envFrom)];
  const envFrom = names.filter((name) => lackingVariable(environment, [name]) === undefined);
  const variableNotes = names
    .filter((name) => !envFrom.includes(name))
    .map((name) => `The checks may need ${name} in envFrom, but it is not set here, or cannot be passed.`);
  const keys = { ...(envFrom.length > 0 && { envFrom }), ...detected.keys };
  return { choices, keys, notes: [...proposal.notes, ...variableNotes] };
}

/**
 * Reads the current content of the drafted file.
 *
 * @throws SwarmError as `readProjectFile`; BAD_INPUT for a task file.
 */
export async function readDraft({ path }: ProjectDraft): Promise<ProjectFile> {
  const file = await readProjectFile(path);
  if (file === undefined) throw new SwarmError('BAD_INPUT', `${path} has \`tasks\`, and so is a task file; rename it`);
  return file;
}

/** Whether the file sets exactly what `yes` would write and run if there were no file, and the user has not denied it. */
export async function hasOnlyDetectedKeys(file: ProjectFile, { cwd, environment }: RunContext): Promise<boolean> {
  const choices = await detectCommands(await findRepository(cwd), environment);
  const detected = parseProjectFile(file.path, projectFileText({ choices, keys: {}, notes: [] }));
  return file.trust !== 'denied' && isDeepStrictEqual(file.keys, detected?.keys);
}

/** Removes the file, unless it existed before. */
export function discardDraft({ origin, path }: ProjectDraft): void {
  if (origin !== 'existing') rmSync(path, { force: true });
}
