import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { asData } from '#base/values/text.ts';
import { quorumManager } from '#siblings/quorum-manager/client.ts';
import { STRATEGIES } from '#siblings/quorum-manager/policy.ts';
import { createJoinToken, revoke } from '#siblings/security-manager/manager.ts';
import { securityState } from '#siblings/security-manager/status.ts';
import { logLines } from '../log-lines.ts';
import { withInterruptions } from '../run-view.ts';
import { statusOf } from '../status.ts';
import { defineTool, type Tool, withSummary } from '../tool.ts';

export const swarmTools: readonly Tool[] = [
  defineTool({
    name: 'swarm_status',
    title: 'Swarm status',
    description: 'Show the coordinator, quorum, task counts, your claimed tasks and reservations.',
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
      return withInterruptions(withSummary({ data, text }), data.quorum ? await session.interruptedRuns() : []);
    },
  }),
  defineTool({
    name: 'members',
    title: 'List members',
    description: 'List the nodes; lag is in log entries.',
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
    description: 'Show the latest committed log entries.',
    annotations: { readOnlyHint: true, openWorldHint: false },
    input: z.strictObject({
      limit: z.int().min(1).max(200).default(20),
      from: z.int().min(1).optional().describe('index of the first entry'),
    }),
    output: z.object({ lines: z.array(z.string()), nextIndex: z.int() }),
    async run(wanted, { session }) {
      const data = await logLines(session, wanted);
      return { data, text: data.lines.join('\n') || `no entries at or after index ${data.nextIndex}` };
    },
  }),
  defineTool({
    name: 'verify',
    title: 'Verify the nodes',
    description: 'Verify that all nodes have the same state at the same log index.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({
      full: z.boolean().default(false).describe('also scan the full state of each node'),
    }),
    output: z.object({
      index: z.int(),
      equal: z.boolean(),
      nodes: z.array(z.object({ id: z.string(), verdict: z.string() })),
    }),
    async run({ full }, { session }) {
      const { index, verdicts } = await session.verify({ full });
      const wrong = verdicts.filter(({ verdict }) => verdict === 'differs' || verdict === 'damaged');
      const unreachable = verdicts.filter(({ verdict }) => verdict === 'unreachable');
      const failures = [...wrong, ...unreachable].map(({ id, verdict, why }) => `${id} ${verdict}: ${asData(why)}`);
      const equal = verdicts.length - wrong.length - unreachable.length;
      const head = `${equal} of ${verdicts.length} nodes match at index ${index}`;
      return {
        data: { index, equal: wrong.length === 0, nodes: verdicts.map((one) => ({ ...one })) },
        text: [head, ...failures].join('; '),
      };
    },
  }),
  defineTool({
    name: 'quorum',
    title: 'Manage voters',
    description: 'Show fault tolerance (status), recommend voters (plan), or apply the plan.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({
      action: z.enum(['status', 'plan', 'apply']),
      strategy: z.enum(STRATEGIES).optional(),
    }),
    output: z.object({ voters: z.array(z.string()), learners: z.array(z.string()) }),
    async run({ action, strategy }, { session }) {
      const manager = quorumManager((await session.siblings()).swarm);
      if (action === 'status') {
        if (strategy !== undefined)
          throw new SwarmError('BAD_INPUT', 'strategy: only valid with the plan and apply actions');
        const status = await manager.status();
        const { quorum: needed, survives, survivesDomains, voters } = status;
        const unreachable = status.members.filter(({ reachable }) => !reachable).map(({ id }) => id);
        const head = `quorum is ${needed} of ${voters.length} voters; tolerates the loss of ${survives} more voters or ${survivesDomains} failure domains`;
        return {
          data: { ...status, ...listed(status) },
          text: [head, ...unreachable.map((id) => `${id} is unreachable`)].join('; '),
        };
      }
      const plan = await manager.plan(strategy === undefined ? {} : { strategy });
      if (action === 'apply') {
        const applied = await manager.apply(plan);
        const text = `${applied.steps} steps applied; voters ${applied.voters.join(', ')}`;
        return { data: { ...applied, ...listed(applied) }, text };
      }
      const { learners, reasoning, recommendedVoters: voters, steps } = plan;
      return {
        data: { ...plan, ...listed({ voters, learners }) },
        text: `${steps.length} steps. Reasoning: ${asData(reasoning)}`,
      };
    },
  }),
  defineTool({
    name: 'security',
    title: 'Manage access',
    description: 'Show certificates, clients and warnings (status), create a single-use join token, or revoke access.',
    annotations: { readOnlyHint: false, destructiveHint: true, openWorldHint: false },
    input: z.strictObject({
      action: z.enum(['status', 'token', 'revoke']),
      who: z.string().optional().describe('for revoke: member id or client/NAME'),
    }),
    output: z.object({ token: z.string().optional(), warnings: z.array(z.string()) }),
    async run({ action, who }, { session }) {
      const context = await session.siblings();
      if ((action === 'revoke') !== (who !== undefined)) {
        throw new SwarmError('BAD_INPUT', 'who: required with the revoke action, and not valid with other actions');
      }
      if (who !== undefined) {
        await revoke(context, who, 'revoked by a model');
        return withSummary({ data: { warnings: [] }, text: `revoked ${who}` });
      }
      if (action === 'token') {
        const { token } = await createJoinToken(context, JOIN_TOKEN_TTL_MS);
        return withSummary({
          data: { token, warnings: [] },
          text: `single-use join token, valid for one hour: ${token}`,
        });
      }
      const state = await securityState(context);
      const { certificates, clients, revoked, secured, warnings } = state;
      const head = secured ? `TLS; ${certificates.length} certificates` : 'no TLS (local connections only)';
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

const JOIN_TOKEN_TTL_MS = 3_600_000;
