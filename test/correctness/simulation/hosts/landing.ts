/** The simulated adapter of the port of landing: git and `verify` in the model of one clone. It decides nothing. */

import { SwarmError } from '#base/errors/errors.ts';
import type { Millis } from '#base/values/ids.ts';
import type { LandingPort } from '#runs/land/port.ts';
import type { LandingActor } from '#views/landing-outcome.ts';
import type { Repository } from '../merge-queue/repository.ts';
import type { HostProcess, HostStep } from './host-process.ts';

const MAX_VERIFY_MS: Millis = 2_000;

export function landingPort(process: HostProcess, by: LandingActor): LandingPort {
  const { clock, random, site } = process;
  if (site.git === undefined) throw new Error(`${site.name} has no repository`);
  const { clone, isLinear, onLanding, repository } = site.git;
  const step = (name: HostStep, remote?: string) =>
    remote === undefined ? process.step(name) : process.reachRemote(name);
  const local = (commit: string): string => {
    if (clone.has(commit)) return commit;
    throw new SwarmError('BAD_INPUT', `commit ${commit} is not on ${site.name}`);
  };
  const followHead: LandingPort['followHead'] = async (_place, { confirm, head, remote }) => {
    // The model has one result branch. In a shared run, that is the one in the remote.
    if (remote === undefined && process.run.settings.worktrees?.remote !== undefined) return undefined;
    await repository.follow(head, { confirm, step: () => step('follow', remote) });
    return undefined;
  };
  return {
    ...{ clock, followHead, random },
    machineName: () => site.name,
    followDecision: (place, _decision, options) => followHead(place, options),
    readResultTip: async () => repository.branch,
    async fetchCommits(_place, commits, { remote } = {}) {
      if (commits.every((commit) => clone.has(commit))) return;
      await step('fetch', remote);
      for (const commit of commits) if (!clone.fetch(commit)) local(commit);
    },
    async pinCandidate(_place, { commit, fence, remote }) {
      await step('pin', remote);
      repository.staging.set(fence, commit);
    },
    dropStaging: async (_place, { fence }) => repository.unpin(fence),
    async tipOf() {
      await step('read target');
      return clone.target;
    },
    isMergedInto: async (_place, commit, tip) => repository.contains(local(tip), commit),
    async updateResult(_place, { head, onto }) {
      await step('update');
      const files = repository.conflictsBetween(head, onto);
      if (files.length > 0) return { kind: 'conflict', files };
      const updated = repository.moveOnto(head, onto, { isLinear });
      return { kind: 'updated', ...updated, commit: clone.keep(updated.commit) };
    },
    async verifyCommit(commit, { signal, task }) {
      await process.step('verify', MAX_VERIFY_MS, signal);
      if (signal.aborted) throw new SwarmError('STOPPED', 'interrupted while verifying the result');
      return verdictOf(repository, local(commit), task.worktree?.verify ?? '');
    },
    async advanceBranch(_place, _name, { from, to }) {
      await step('advance');
      if (clone.target !== from) return 'stale';
      onLanding({ by, from: clone.target, process, to: local(to) });
      clone.target = to;
      await step('record');
      return 'moved';
    },
    // The user never rewrites or checks out a branch of the run, and no commit has the files of another.
    commitOf: async () => undefined,
    divideResult: async () => ({ base: [], baseTips: [], isEntangled: false, work: [] }),
    findBranchEdit: async () => undefined,
    findGoneWork: async () => new Set(),
    findMissingRevert: async () => undefined,
    haveSameFiles: async () => false,
    isAncestor: async (_place, commit, tip) => repository.contains(tip, commit),
    mergeCommand: async () => 'git merge',
    neededSetup: async () => undefined,
    operationOn: async () => undefined,
    updateRefs: async () => true,
  };
}

function verdictOf(
  repository: Repository,
  commit: string,
  verify: string,
): Awaited<ReturnType<LandingPort['verifyCommit']>> {
  const failures = repository.failuresOf(verify, repository.changesOf(commit));
  if (failures.length > 0) return { kind: 'failed', reason: `"${verify}" failed`, output: failures.join('\n') };
  repository.markPassed(verify, commit);
  return { kind: 'passed' };
}
