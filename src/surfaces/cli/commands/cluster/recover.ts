import type { Command } from 'commander';
import { SwarmError } from '#base/errors/errors.ts';
import { standingSwarm } from '#swarm/data-dir/discovery.ts';
import { wasReplaced } from '#swarm/data-dir/running-record.ts';
import { openProject } from '#swarm/data-dir/state-folder.ts';
import {
  findSurvivingData,
  hasMajority,
  type InitialState,
  initialStateFrom,
  type SurvivingData,
} from '#swarm/data-dir/surviving-data.ts';
import { finishReplacement, replaceSwarm } from '#swarm/hosting/replace-swarm.ts';
import { isImplicit } from '#swarm/hosting/reshape.ts';
import { foundersOf } from '#swarm/hosting/take-over.ts';
import { EXIT } from '../../exit.ts';
import { type PlaceOptions, withPlace } from '../../options.ts';
import { printResult } from '../../reach.ts';
import { taskCounts } from '../../view/status.ts';

/** Makes a new swarm of the surviving data after a majority of the voters is lost. */
export function defineRecover(command: Command): void {
  withPlace(command.option('--i-understand-data-loss', 'perform the recovery; without this flag nothing is written'))
    .addHelpText(
      'after',
      `
Shows what may be lost. Commands that were acknowledged by the lost members but
not replicated to this machine are lost permanently. If those members might
return, wait for them instead.

The new swarm has a new id and rejects members of the old one. The old data is
kept next to it.

Examples:
  raft-manager recover    # show what survives and what may be lost
  raft-manager recover --i-understand-data-loss && raft-manager up`,
    )
    .action(executeRecover);
}

async function executeRecover(options: PlaceOptions & { readonly iUnderstandDataLoss?: true }): Promise<void> {
  const project = openProject({ dir: options.dir, allowReplaced: true });
  if (await finishReplacement(project)) {
    const words = 'completed an interrupted recovery; start the swarm with "raft-manager up"';
    return printResult(options, { recovered: true }, words);
  }
  const surviving = await findSurvivingData(project);
  // The voters in a replaced directory may lack entries that they have acknowledged.
  if (hasMajority(surviving) && !wasReplaced(standingSwarm(project))) {
    throw new SwarmError(
      'BAD_INPUT',
      `recovery is not needed: a majority of the voters is on this machine (${surviving.instances.map(({ name }) => name).join(', ')}); start them with "raft-manager up"`,
    );
  }
  const initialState = await initialStateFrom(surviving);
  const facts = factsOf(surviving, initialState);
  if (options.iUnderstandDataLoss !== true) {
    const words = [...wordsOf(surviving, initialState), '', ...HOW_TO_GO_ON];
    printResult(options, { recovered: false, ...facts }, () => words);
    process.exitCode = EXIT.usage;
    return;
  }
  const former = surviving.folders.map(({ root }) => root);
  const replacement = { roster: foundersOf(surviving), initialState, former };
  const kept = await replaceSwarm(project, { ...replacement, isImplicit: isImplicit(standingSwarm(project)) });
  printResult(options, { recovered: true, ...facts, kept }, () => [
    ...wordsOf(surviving, initialState),
    '',
    `created a swarm of ${surviving.nodes.map(({ id }) => id).join(', ')} in ${project.standing}; start it with "raft-manager up"`,
    `the previous data is kept in ${kept}`,
  ]);
}

const HOW_TO_GO_ON = [
  'Nothing was written. If the other voters can be restarted, do that instead to avoid data loss.',
  'If they are permanently lost, run: raft-manager recover --i-understand-data-loss',
];

function factsOf({ instances, lost, best, configuration }: SurvivingData, { machine, last }: InitialState) {
  return {
    survivors: instances.map(({ name, state }) => ({
      name,
      lastIndex: state.last.index,
      lastTerm: state.last.term,
      damage: state.damage?.message ?? null,
    })),
    lostVoters: lost,
    voters: configuration.voters,
    best: best.name,
    lastIndex: last.index,
    certainIndex: best.state.snapshot?.meta.index ?? 0,
    tasks: machine.counts,
  };
}

function wordsOf(surviving: SurvivingData, { incomplete, machine, last }: InitialState): readonly string[] {
  const { instances, best, configuration, lost } = surviving;
  const certain = best.state.snapshot?.meta.index ?? 0;
  return [
    `voters: ${configuration.voters.join(', ')}${lost.length === 0 ? '' : `; no usable data on this machine for ${lost.join(', ')}`}`,
    ...instances.map(({ name, state }) => {
      const damage = state.damage === undefined ? '' : `; corrupt: ${state.damage.message}`;
      return `${name}: log up to entry ${state.last.index} of term ${state.last.term}${damage}`;
    }),
    '',
    `kept: the data of ${best.name}, ${taskCounts(machine.counts)}, up to entry ${last.index}`,
    ...(incomplete === undefined ? [] : [`missing: ${incomplete.message}`]),
    `lost: all acknowledged entries after entry ${last.index}, which were not replicated to ${best.name}; their number is unknown`,
    ...(last.index > certain
      ? [
          `uncertain: entries ${certain + 1} to ${last.index} are kept, but the last of them may never have been acknowledged`,
        ]
      : []),
  ];
}
