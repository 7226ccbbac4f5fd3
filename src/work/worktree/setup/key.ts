/** Identifies the runs of `setup` that have the same output. */

import { sha256Of } from '#base/shell/digest.ts';
import { stampOf } from '#base/shell/file-stamps.ts';
import type { Worktree } from '../../git/place.ts';
import { withoutGitWrapper } from '../../git/wrapper-path.ts';
import { canonical, installedPath } from '../../sandbox/paths.ts';
import { programsIn, startsUnmarkedServer } from '../isolation/commands.ts';
import { type Confinement, isStrict } from '../isolation/confinement.ts';
import type { setupInputsDigest } from './inputs.ts';

export type SetupStep = Parameters<typeof setupInputsDigest>[1] & { readonly confinement: Confinement | undefined };

/** Variables that differ between the runs, tasks, instances or checkouts of a repository. */
export const VARYING: RegExp =
  /\b(?:TASK_(?:IDS?|ATTEMPT)|FENCE|TRACEPARENT|AGENT_(?:ID|NAME)|(?:SESSION|SWARM)_ID|RAFT_(?:SLOT|CHECKOUT_ID|TERM|LEADER|ROLE|QUORUM|MANAGER_(?:DIR|RUN)))\b/;

/**
 * The key under which the output of `setup` is stored. `inputs` is the digest of its input files, if they are known.
 * Undefined if the command must run in every checkout.
 */
export function outputKey(worktree: Worktree, step: SetupStep, inputs: string | undefined): string | undefined {
  const { command, confinement, directory = '' } = step;
  if (inputs === undefined && step.inputs !== undefined) return undefined;
  const varying = VARYING.exec(command)?.[0];
  if (varying !== undefined || startsUnmarkedServer(command)) {
    step.onNotReusable?.(varying === undefined ? 'it starts a server' : `it uses ${varying}`);
    return undefined;
  }
  // The paths that mise trusts are those of the checkout, and do not affect an installation.
  const { MISE_TRUSTED_CONFIG_PATHS: _trusted, ...environment } = withoutGitWrapper(step.environment);
  const variables = Object.entries(environment).filter(([name]) => !VARYING.test(name));
  // The programs are part of the key, because an upgrade may change what they install.
  const programs = ['node', 'python3', ...programsIn(command).filter((name) => !name.includes('/'))]
    .flatMap((name) => installedPath(name, environment) ?? [])
    .map((path) => stampOf(canonical(path)));
  const hosts = isStrict(confinement) ? confinement.policyIn(worktree.path).hosts : undefined;
  const paths = confinement?.paths?.toSorted() ?? [];
  return sha256Of(JSON.stringify([inputs, command, directory, variables.sort(), programs, hosts, ...paths]));
}
