import type { Mutant } from './mutant.ts';

const SIMULATOR = 'correctness/simulation/machines/night.gate.test.ts';

export const HOST_MUTANTS: readonly Mutant[] = [
  {
    id: 'goal-counts-for-moved-target',
    bug: 'a returning machine lands on a target that has moved, without checking the goal again',
    file: 'runs/land/landing-rule.ts',
    find: 'checked === undefined || commit === checked ||',
    replace: 'true ||',
    killedBy: SIMULATOR,
    test: '1 testers, every property holds when a machine returns to a moved target',
  },
  {
    id: 'host-lands-after-cancel',
    bug: 'a cancel between the last check of a host and its decision does not stop the landing',
    file: 'domain/run/host-fence.ts',
    find: "run.state === 'cancelled'",
    replace: 'false',
    killedBy: SIMULATOR,
    test: '1 testers, every property holds when a cancel follows the last check',
  },
  {
    id: 'base-of-repair-stays-local',
    bug: 'members cannot fetch the new commits of the target, on which a repair starts',
    file: 'runs/host/tenure.ts',
    find: 'await shareBases(this.#run, [task], this.#pushOptions);',
    replace: '',
    killedBy: SIMULATOR,
    test: '1 testers, every property holds when a member reconciles with new commits',
  },
  {
    id: 'stand-in-needs-client-of-starter',
    bug: 'a stand-in on the inviting machine looks for the client of the starting machine',
    file: 'runs/submit/sharing.ts',
    find: '(isJoined || isStandIn || (settings.usesMembers === true && hasMembers))',
    replace: 'isJoined',
    killedBy: SIMULATOR,
    test: '1 testers, every property holds when the inviting machine stands in',
  },
];
