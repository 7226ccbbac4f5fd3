import { randomBytes } from 'node:crypto';
import * as z from 'zod';
import { SwarmError } from '../../protocol/errors.ts';
import { asData } from '../../tasks/text.ts';
import { LEASE_MS } from '../session.ts';
import { defineTool, fenceSchema, pathsSchema, type Tool, taskIdSchema } from '../tool.ts';

/** Tools that keep agents from editing the same files. */
export const fileTools: readonly Tool[] = [
  defineTool({
    name: 'files_reserve',
    title: 'Reserve files',
    description:
      'Keeps others from editing paths while you do, all or none. Globs relative to the repository; "merge" is the right to merge. Yours until files_release, the end of the session or of the task.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: false, openWorldHint: false },
    input: z.strictObject({
      paths: pathsSchema,
      mode: z.enum(['exclusive', 'shared']).default('exclusive'),
      taskId: taskIdSchema.optional().describe('reserve for a task you hold; with its fence'),
      fence: fenceSchema.optional(),
      reservationId: z.string().optional().describe('of your choice: repeating the call is safe then'),
    }),
    output: z.object({ reservationId: z.string(), fence: z.int() }),
    async run({ fence: given, mode, paths: wanted, reservationId, taskId: id }, { session }) {
      if ((id === undefined) !== (given === undefined)) {
        throw new SwarmError('BAD_INPUT', 'taskId and fence go together: the fence is the one of the task');
      }
      const granted = await session.execute({
        kind: 'reserve',
        reservationId: reservationId ?? `r-${randomBytes(4).toString('hex')}`,
        holder: await session.holder(),
        paths: wanted,
        mode,
        leaseMs: LEASE_MS,
        ...(id === undefined || given === undefined ? {} : { task: { taskId: id, fence: given } }),
      });
      const { reservationId: name, fence } = granted;
      const text = `${name} is yours with fence ${fence}: ${asData(wanted)} (${mode})`;
      return { data: { reservationId: name, fence }, text };
    },
  }),
  defineTool({
    name: 'files_release',
    title: 'Release files',
    description: 'Gives a reservation back.',
    annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: true, openWorldHint: false },
    input: z.strictObject({ reservationId: z.string(), fence: fenceSchema.describe('from files_reserve') }),
    output: z.object({ reservationId: z.string() }),
    async run({ fence: given, reservationId }, { session }) {
      await session.execute({ kind: 'release-reservation', reservationId, fence: given });
      return { data: { reservationId }, text: `${reservationId} is released` };
    },
  }),
];
