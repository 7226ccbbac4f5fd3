/** Tells the user which agent files a planned run uses. */
import { join } from 'node:path';
import { ifBadInput } from '#base/errors/errors.ts';
import { loadAgentFile } from '#definitions/agents/load.ts';
import { PACKAGE_AGENTS, packagedName } from '#definitions/agents/places.ts';
import type { ADVISER_ROLES, AgentSearch } from '#definitions/agents/roles.ts';
import { isPrompt } from '#domain/task/task.ts';
import { loadWorkers, workerNotices } from '#swarm/data-dir/node-agents.ts';
import { readingWarnings } from '#work/attempt/reviewer/agent.ts';
import { findOwnAgents } from '#work/executors/agent-files/agent-search.ts';
import { agentNotices } from '#work/executors/trust/file-trust.ts';
import { type CallerShell, type RoleFile, textOfFiles } from '../config/agent-files.ts';
import type { RunContext } from '../record/context.ts';
import type { PlannedRun } from './plan.ts';

export interface RunAgentFiles {
  /** The roles that do not have their packaged file: `coder (.claude/agents/coder.md)`. Undefined if there are none. */
  readonly text: string | undefined;
  /** Why a file that has the name of a role is not used, loses a key or cannot do its job, each with its remedy. */
  readonly notices: readonly string[];
  /** Whether the search order chose a file of the project or the user. */
  readonly hasFoundFile: boolean;
  /**
   * Whether the files are worth showing. False for a run of scripts, on which a packaged or named agent has no effect
   * that the user could overlook.
   */
  readonly isRelevant: boolean;
}

/** The files of the roles that a run has. @throws SwarmError BAD_INPUT if a file of `--agent-file` is missing or invalid. */
export async function agentFilesOfRun(run: PlannedRun, { cwd, environment }: CallerShell): Promise<RunAgentFiles> {
  const { roster, worktrees } = run.settings;
  const { isEmbedded } = run.settings;
  const agents = (await loadWorkers(roster)).map((one) => (isEmbedded ? { ...one, executor: 'program' } : one));
  const places = [...new Set(run.tasks.map(({ worktree }) => worktree !== undefined))];
  const role = worktrees === undefined ? 'raft-manager' : 'coder';
  const advisers = await adviserFiles(run, environment);
  const hasFoundFile = roster.roleFiles !== undefined || advisers.some(({ path }) => packagedName(path) === undefined);
  const notices = [
    ...agents.flatMap((one) => [
      ...one.notices,
      ...places.flatMap((hasWorktree) => workerNotices(one, { hasWorktree })),
    ]),
    ...advisers.flatMap((one) => one.notices ?? []),
    ...(await Promise.all(advisers.map((adviser) => adviserNotices(adviser, agents)))).flat(),
  ];
  const files = [...agents.map(({ own }) => ({ role, path: own.source.path })), ...advisers];
  const chosen = files.filter((file) => packagedName(file.path) !== `${file.role}.md`);
  return {
    text: chosen.length === 0 ? undefined : textOfFiles(chosen, cwd),
    notices: [...new Set(notices)],
    hasFoundFile,
    isRelevant: hasFoundFile || advisers.length > 0 || run.tasks.some(isPrompt),
  };
}

/**
 * Reports the notices about a run's agent files, for surfaces that do not show its start. It names the files only if
 * the search order chose one of the user's.
 */
export async function reportFoundFiles(run: PlannedRun, context: RunContext): Promise<void> {
  const { warn, inform = warn } = context;
  const { hasFoundFile, notices, text } = await agentFilesOfRun(run, context);
  for (const notice of notices) warn(notice);
  if (hasFoundFile && text !== undefined) inform(`roles: ${text}`);
}

interface AdviserFile extends RoleFile {
  readonly role: (typeof ADVISER_ROLES)[number];
  /** The executor of the role; undefined if it uses the worker's. */
  readonly executor: string | undefined;
}

/**
 * The notices about the file of a reviewer, tester or planner. A file that cannot be loaded has none, because it is
 * rejected when the run is checked. `plan` itself warns about a planner that cannot read.
 */
async function adviserNotices(
  { executor, path, role }: AdviserFile,
  workers: readonly { readonly executor: string }[],
): Promise<readonly string[]> {
  const agent = await loadAgentFile(path).catch(ifBadInput);
  if (agent === undefined) return [];
  return [
    ...(role === 'reviewer' ? readingWarnings(role, agent) : []),
    ...workers.flatMap((worker) =>
      agentNotices(agent, { executor: executor ?? worker.executor, role, hasWorktree: true }),
    ),
  ];
}

async function adviserFiles(
  { goal, settings, tasks }: PlannedRun,
  environment: AgentSearch['environment'],
): Promise<readonly AdviserFile[]> {
  const { defaults, roster, worktrees } = settings;
  const ofGoal = goal?.criteria.length ? (['tester', 'planner'] as const) : [];
  const wanted = [
    ...tasks.map(({ worktree }) => ({
      role: 'reviewer' as const,
      choice: worktree?.review,
      directory: worktree?.directory,
    })),
    ...ofGoal.map((role) => ({ role, choice: goal?.[role], directory: defaults?.directory ?? worktrees?.directory })),
  ].filter(({ choice }) => choice !== undefined);
  const files = new Map<string, AdviserFile>();
  for (const directory of new Set(wanted.map((one) => one.directory))) {
    const top = worktrees?.repository ?? roster.workspace;
    const { noticesOf, pathOf: find } = await findOwnAgents({ directory: join(top, directory ?? ''), environment });
    for (const { choice, role } of wanted.filter((one) => one.directory === directory)) {
      const name = choice?.agent ?? role;
      const file = {
        role,
        path: find(name) ?? join(PACKAGE_AGENTS, `${name}.md`),
        executor: choice?.executor,
        notices: noticesOf(name),
      };
      files.set(JSON.stringify(file), file);
    }
  }
  return [...files.values()];
}
