import * as z from 'zod';
import { durationText } from '#base/values/duration.ts';
import { asData } from '#base/values/text.ts';
import { performanceBenchmarker } from '#siblings/performance-benchmarker/client.ts';
import type { WhySlow } from '#siblings/performance-benchmarker/why-slow.ts';
import { defineTool, type Tool } from '../tool.ts';

/** Clients do not wait for a tool much longer than a minute. */
const BENCH_ROUNDS = 3;

export const performanceTools: readonly Tool[] = [
  defineTool({
    name: 'performance',
    title: 'Diagnose performance',
    description:
      'Show what tasks wait for and which part is slow (why-slow), or measure latency under light load (bench).',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({ action: z.enum(['why-slow', 'bench']) }),
    output: z.object({ findings: z.array(z.string()) }),
    async run({ action }, { session, signal }) {
      const benchmarker = performanceBenchmarker((await session.siblings()).swarm);
      if (action === 'why-slow') {
        const found = await benchmarker.whySlow();
        const findings = findingsOf(found);
        return { data: { ...found, findings }, text: findings.join('\n') };
      }
      const { rows } = await benchmarker.bench({ rounds: BENCH_ROUNDS, signal });
      const findings = rows.map(({ latencyMs, workload }) => {
        const { p50 = 0, p99 = 0 } = latencyMs ?? {};
        return `${workload}: median ${durationText(p50)}, p99 ${durationText(p99)}`;
      });
      return { data: { rows, findings }, text: findings.join('\n') };
    },
  }),
];

/** Maximum number of findings of each kind in the text. The structured result contains all of them. */
const MAX_FINDINGS = 10;

function findingsOf({ slow, waiting, working }: WhySlow): string[] {
  return [
    `${working} tasks running`,
    ...waiting.slice(0, MAX_FINDINGS).map(({ advice, longestMs, tasks, what }) => {
      return `${tasks} waiting for ${asData(what)}, longest wait ${durationText(longestMs)}: ${asData(advice)}`;
    }),
    ...slow
      .slice(0, MAX_FINDINGS)
      .map(({ advice, figure, kind, name }) => `slow: ${kind} ${name}, ${figure}: ${advice}`),
  ];
}
