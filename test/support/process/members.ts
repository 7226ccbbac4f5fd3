import { expect } from 'vitest';
import type { SwarmFolder } from '#base/state/state-layout.ts';
import type { NodeId } from '#base/values/ids.ts';
import { findEndpoint } from '#swarm/data-dir/endpoints.ts';
import { loadRoster } from '#swarm/data-dir/roster.ts';
import { eventually, type Project } from './harness.ts';
import { bringUp } from './submissions.ts';
import { coordinatorOf, type Found } from './swarm-view.ts';

interface Members {
  readonly voters: readonly string[];
  readonly learners: readonly string[];
}

/** A swarm of `agents` instances of which one votes: that one first. */
export async function withOneVoter(project: Project, agents: number) {
  const folder = await bringUp(project, agents);
  const { id: first } = await coordinatorOf(folder);
  const others = idsOf(folder).filter((id) => id !== first);
  expect(await change(project, 'demote', ...others)).toEqual({ voters: [first], learners: others });
  return { folder, first, others };
}

export const idsOf = (folder: SwarmFolder): NodeId[] => loadRoster(folder).nodes.map(({ id }) => id as NodeId);

/** Runs `members ARGS`, and returns who belongs to the swarm then, sorted. */
export async function change(project: Project, ...args: string[]): Promise<Members> {
  const { exitCode, stdout, stderr } = await project.run(['members', ...args, '--json', '--timeout', '60s']);
  expect({ args, exitCode, stderr }).toEqual({ args, exitCode: 0, stderr: '' });
  const { changed, voters, learners } = JSON.parse(stdout);
  expect(changed, args.join(' ')).toBe(true);
  return { voters: [...voters].sort(), learners: [...learners].sort() };
}

export async function lifeOf(folder: SwarmFolder, id: string): Promise<Found> {
  return eventually(`${id} to be up`, () => {
    const endpoint = findEndpoint(folder, id as NodeId);
    return endpoint === undefined ? undefined : { id: id as NodeId, ...endpoint };
  });
}
