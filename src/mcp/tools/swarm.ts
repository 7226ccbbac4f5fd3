import * as z from 'zod';
import { SwarmError } from '../../protocol/errors.ts';
import { quorumManager } from '../../siblings/quorum-manager/client.ts';
import { STRATEGIES } from '../../siblings/quorum-manager/policy.ts';
import { createJoinToken, revoke } from '../../siblings/security-manager/manager.ts';
import { securityState } from '../../siblings/security-manager/status.ts';
import { asData } from '../../tasks/text.ts';
import { logLines } from '../log-lines.ts';
import { statusOf } from '../status.ts';
import { defineTool, type Tool } from '../tool.ts';

export const swarmTools: readonly Tool[] = [
  defineTool({
    name: 'swarm_status',
    title: 'Swarm status',
    description:
      'Who coordinates, whether anything can be decided (quorum), how many tasks are where, what you hold, what is reserved.',
    annotations: { readOnlyHint: true, openWorldHint: false },
    input: z.strictObject({}),
    output: z.object({
      me: z.string().nullable(),
      coordinator: z.string().nullable(),
      quorum: z.boolean(),
      tasks: z.record(z.string(), z.int()).optional(),
    }),
    async run(_input, { session }) {
      const { text, ...data } = await statusOf(session);
      return { data, text };
    },
  }),
  defineTool({
    name: 'members',
    title: 'List members',
    description: 'Every node of the swarm: role, vote, entries it lags behind.',
    annotations: { readOnlyHint: true, openWorldHint: false },
    input: z.strictObject({}),
    output: z.object({
      members: z.array(z.object({ id: z.string(), role: z.string(), voter: z.boolean(), lag: z.int() })),
    }),
    async run(_input, { session }) {
      const { nodes } = await session.clusterStatus();
      const rows = nodes.map(({ id, role, voter, lag, agent, lastContactMs }) => {
        return { id, role, voter, lag, agent, lastContactMs };
      });
      const lines = nodes.map(({ id, role, voter, lag }) => {
        const part = voter ? 'voter' : 'learner';
        return `${id} ${role} (${part}${lag > 0 ? `, ${lag} behind` : ''})`;
      });
      return { data: { members: rows }, text: lines.join('; ') };
    },
  }),
  defineTool({
    name: 'log_tail',
    title: 'Tail the log',
    description: 'What was decided last, in order. With from: what came since.',
    annotations: { readOnlyHint: true, openWorldHint: false },
    input: z.strictObject({
      limit: z.int().min(1).max(200).default(20),
      from: z.int().min(1).optional().describe('first index'),
    }),
    output: z.object({ lines: z.array(z.string()), nextIndex: z.int() }),
    async run(wanted, { session }) {
      const data = await logLines(session, wanted);
      return { data, text: data.lines.join('\n') || `nothing from index ${data.nextIndex} on` };
    },
  }),
  defineTool({
    name: 'verify',
    title: 'Verify the nodes',
    description: 'Proves that all nodes hold the same state, at one index of the log.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({
      full: z.boolean().default(false).describe('look through all of the state, too'),
    }),
    output: z.object({
      index: z.int(),
      equal: z.boolean(),
      nodes: z.array(z.object({ id: z.string(), verdict: z.string() })),
    }),
    async run({ full }, { session }) {
      const { index, verdicts } = await session.verify({ full });
      const wrong = verdicts.filter(({ verdict }) => verdict === 'differs' || verdict === 'damaged');
      const silent = verdicts.filter(({ verdict }) => verdict === 'unreachable');
      const failures = [...wrong, ...silent].map(({ id, verdict, why }) => `${id} ${verdict}: ${asData(why)}`);
      const equal = verdicts.length - wrong.length - silent.length;
      const head = `${equal} of ${verdicts.length} nodes are equal at index ${index}`;
      return {
        data: { index, equal: wrong.length === 0, nodes: verdicts.map((one) => ({ ...one })) },
        text: [head, ...failures].join('; '),
      };
    },
  }),
  defineTool({
    name: 'quorum',
    title: 'Plan who votes',
    description: 'What the voters can bear; who should vote and why (plan); carry that out (apply).',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({
      action: z.enum(['status', 'plan', 'apply']),
      strategy: z.enum(STRATEGIES).optional(),
    }),
    output: z.object({ voters: z.array(z.string()), learners: z.array(z.string()) }),
    async run({ action, strategy }, { session }) {
      const manager = quorumManager((await session.siblings()).swarm);
      if (action === 'status') {
        if (strategy !== undefined) throw new SwarmError('BAD_INPUT', 'strategy: only a plan has one');
        const status = await manager.status();
        const { quorum: needed, survives, survivesDomains, voters } = status;
        const silent = status.members.filter(({ reachable }) => !reachable).map(({ id }) => id);
        const head = `${needed} of ${voters.length} votes decide; ${survives} more losses and ${survivesDomains} failure domains can be borne`;
        return {
          data: { ...status, ...listed(status) },
          text: [head, ...silent.map((id) => `${id} is silent`)].join('; '),
        };
      }
      const plan = await manager.plan(strategy === undefined ? {} : { strategy });
      if (action === 'apply') {
        const applied = await manager.apply(plan);
        const text = `${applied.steps} steps carried out; voters ${applied.voters.join(', ')}`;
        return { data: { ...applied, ...listed(applied) }, text };
      }
      const { learners, reasoning, recommendedVoters: voters, steps } = plan;
      return {
        data: { ...plan, ...listed({ voters, learners }) },
        text: `${steps.length} steps. Why: ${asData(reasoning)}`,
      };
    },
  }),
  defineTool({
    name: 'security',
    title: 'Who may get in',
    description: 'Certificates, clients, warnings (status); a token for one newcomer (token); shut one out (revoke).',
    annotations: { readOnlyHint: false, destructiveHint: true, idempotentHint: false, openWorldHint: false },
    input: z.strictObject({
      action: z.enum(['status', 'token', 'revoke']),
      who: z.string().optional().describe('revoke: member id or client/NAME'),
    }),
    output: z.object({ token: z.string().optional(), warnings: z.array(z.string()) }),
    async run({ action, who }, { session }) {
      const context = await session.siblings();
      if ((action === 'revoke') !== (who !== undefined)) {
        throw new SwarmError('BAD_INPUT', 'who: revoke takes one, and nothing else does');
      }
      if (who !== undefined) {
        await revoke(context, who, 'revoked by a model');
        return { data: { warnings: [] }, text: `${who} is let in nowhere any more` };
      }
      if (action === 'token') {
        const { token } = await createJoinToken(context, JOIN_TOKEN_LIFE_MS);
        return { data: { token, warnings: [] }, text: `good once, for an hour: ${token}` };
      }
      const state = await securityState(context);
      const { certificates, clients, revoked, secured, warnings } = state;
      const head = secured ? `TLS; ${certificates.length} certificates` : 'no TLS: this machine alone';
      const text = [
        `${head}, ${clients.length} clients, ${revoked.length} revoked`,
        ...warnings.map((one) => asData(one)),
      ].join('; ');
      return { data: { ...state, warnings: [...warnings] }, text };
    },
  }),
];

function listed({ learners, voters }: { readonly voters: readonly string[]; readonly learners: readonly string[] }) {
  return { voters: [...voters], learners: [...learners] };
}

const JOIN_TOKEN_LIFE_MS = 3_600_000;
