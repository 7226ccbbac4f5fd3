import type { Mutant } from './mutant.ts';

const SIMULATOR = 'correctness/simulation/machines/night.gate.test.ts';

export const HOST_MUTANTS: readonly Mutant[] = [
  {
    id: 'base-of-repair-stays-local',
    bug: 'members cannot fetch the new commits of the target, on which a repair starts',
    file: 'runs/host/tenure.ts',
    find: 'await shareBases(this.#run, [task], this.#pushOptions);',
    replace: '',
    killedBy: SIMULATOR,
    test: 'a member reconciles with new commits',
  },
  {
    id: 'stand-in-needs-client-of-starter',
    bug: 'a stand-in on the inviting machine looks for the client of the starting machine',
    file: 'runs/submit/sharing.ts',
    find: '(isJoined || isStandIn || (settings.usesMembers === true && hasMembers))',
    replace: 'isJoined',
    killedBy: SIMULATOR,
    test: 'the inviting machine stands in',
  },
];
