import { readFileSync } from 'node:fs';
import { build } from 'esbuild';
import { createRaft } from '#consensus/raft/raft.ts';
import type { Bounds, Subject } from './node-steps.ts';

/** The product. */
export const PRODUCT: Subject = { createRaft, afterCrash: (disk) => disk };

interface Bug {
  /** The smallest bounds in which it does harm. */
  readonly bounds: Bounds;
  readonly subject: () => Promise<Subject>;
}

/** Bugs that the search must find. */
export const BUGS: Readonly<Record<string, Bug>> = {
  'forgotten-vote': {
    bounds: { terms: 1, log: 1, crashes: 1, changes: 0, writes: 1, heartbeats: false },
    subject: async () => ({
      createRaft,
      afterCrash: (disk) => ({ ...disk, hardState: { ...disk.hardState, votedFor: undefined } }),
    }),
  },
  // Figure 8: an entry of an earlier term is on a majority, and can still be overwritten. §5.4.2
  'commit-by-counting': {
    bounds: { terms: 3, log: 2, crashes: 0, changes: 0, writes: 1, heartbeats: false },
    subject: async () => ({
      ...PRODUCT,
      createRaft: await changedRaft('leader.ts', 'if (log.termAt(index) !== core.term) return false;', ''),
    }),
  },
  // A majority of the old voters and one of the new voters have no node in common. §6
  'replacement-in-one-step': {
    bounds: { terms: 2, log: 2, crashes: 0, changes: 1, writes: 1, heartbeats: false },
    subject: async () => ({
      ...PRODUCT,
      createRaft: await changedRaft('membership.ts', 'votersChanged(config, next) <= 1', 'true'),
    }),
  },
  // The learner has the most recent log, and the most recent voter needs its vote. Thesis §4.1
  'passive-learner': {
    bounds: { terms: 2, log: 2, crashes: 0, changes: 1, writes: 1, heartbeats: false },
    subject: async () => ({
      ...PRODUCT,
      createRaft: await changedRaft('election.ts', 'if (isOutdated) recordOutdatedCandidate(core);', ''),
    }),
  },
};

/** The real core with one statement of `file` replaced. */
async function changedRaft(file: string, statement: string, by: string): Promise<typeof createRaft> {
  const { outputFiles } = await build({
    entryPoints: [new URL('../../../src/consensus/raft/raft.ts', import.meta.url).pathname],
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'node',
    plugins: [
      {
        name: 'change',
        setup({ onLoad }) {
          onLoad({ filter: /\/src\/consensus\/raft\/[a-z-]+\.ts$/ }, ({ path }) => {
            const source = readFileSync(path, 'utf8');
            if (!path.endsWith(`/${file}`)) return { contents: source, loader: 'ts' };
            if (!source.includes(statement)) throw new Error(`${file} does not contain: ${statement}`);
            return { contents: source.replace(statement, by), loader: 'ts' };
          });
        },
      },
    ],
  });
  const code = Buffer.from(outputFiles[0]?.contents ?? []).toString('base64');
  const changed = (await import(`data:text/javascript;base64,${code}`)) as { createRaft: typeof createRaft };
  return changed.createRaft;
}
