import * as z from 'zod';
import { SwarmError } from '#base/errors/errors.ts';
import { newId } from '#base/shell/random-id.ts';
import { asData } from '#base/values/text.ts';
import { checkNotSiblings, holderOfCall } from '../call-holder.ts';
import { LEASE_MS } from '../session.ts';
import { defineTool, fenceSchema, pathsSchema, type Tool, taskIdSchema, withWarning } from '../tool.ts';

/** Tools that keep agents from editing the same files. */
export const fileTools: readonly Tool[] = [
  defineTool({
    name: 'files_reserve',
    title: 'Reserve files',
    description:
      'Atomically reserve globs from the repository root, so that others do not edit them; "merge" is the merge lock. Held until files_release, or until you or the task end.',
    annotations: { readOnlyHint: false, destructiveHint: false, openWorldHint: false },
    input: z.strictObject({
      paths: pathsSchema,
      mode: z.enum(['exclusive', 'shared']).default('exclusive'),
      taskId: taskIdSchema.optional().describe('a task you claimed; requires its fence'),
      fence: fenceSchema.optional(),
      reservationId: z.string().optional().describe('idempotency key'),
    }),
    output: z.object({ reservationId: z.string(), fence: z.int() }),
    async run({ fence: taskFence, mode, paths: wanted, reservationId, taskId: id }, call) {
      if ((id === undefined) !== (taskFence === undefined)) {
        throw new SwarmError('BAD_INPUT', 'taskId and fence must be specified together; use the fence of that task');
      }
      const { holder, warning } = await holderOfCall(call);
      const granted = await call.session.execute({
        kind: 'reserve',
        reservationId: reservationId ?? newId('r'),
        holder,
        paths: wanted,
        mode,
        leaseMs: LEASE_MS,
        ...(id === undefined || taskFence === undefined ? {} : { task: { taskId: id, fence: taskFence } }),
      });
      const { reservationId: name, fence } = granted;
      const text = `created reservation ${name} with fence ${fence}: ${asData(wanted)} (${mode})`;
      return withWarning({ data: { reservationId: name, fence }, text }, warning);
    },
  }),
  defineTool({
    name: 'files_release',
    title: 'Release files',
    description: 'Release a reservation.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({ reservationId: z.string(), fence: fenceSchema.describe('from files_reserve') }),
    output: z.object({ reservationId: z.string() }),
    async run({ fence, reservationId }, call) {
      await checkNotSiblings(call, fence);
      await call.session.execute({ kind: 'release-reservation', reservationId, fence });
      return { data: { reservationId }, text: `released reservation ${reservationId}` };
    },
  }),
];
