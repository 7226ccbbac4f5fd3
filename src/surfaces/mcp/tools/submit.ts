import * as z from 'zod';
import { present } from '#base/values/present.ts';
import { shapeOf } from '#definitions/task-file/surface-schemas.ts';
import { withWarnings } from '../run-view.ts';
import { defineTool, type Tool } from '../tool.ts';

export const attachmentsSchema = z.array(z.string().min(1)).optional();

export const taskInput = z.strictObject({
  ...shapeOf('mcpTask'),
  attachments: attachmentsSchema.describe('paths of text files to copy into the prompt, also untracked ones'),
  timeoutMs: z.int().positive().optional(),
});

export const submitTool: Tool = defineTool({
  name: 'task_submit',
  title: 'Submit tasks',
  description:
    'Add tasks atomically, each with prompt or run, to a run or to the queue that sessions claim from. Starts no agents; run_start does.',
  annotations: { readOnlyHint: false, destructiveHint: false, idempotentHint: false, openWorldHint: false },
  input: z.strictObject({
    tasks: z.array(taskInput).min(1),
    run: z.string().optional().describe('run id'),
    key: z.string().optional().describe('idempotency key'),
  }),
  output: z.object({ taskIds: z.array(z.string()), repeated: z.boolean() }),
  async run({ key, run, tasks }, { session }) {
    const { repeated, taskIds, warnings } = await session.submit({
      tasks: tasks.map(present),
      ...present({ key, run }),
    });
    const text = `${repeated ? 'already submitted with this key' : 'submitted'}: ${taskIds.join(', ')}`;
    return withWarnings({ data: { taskIds: [...taskIds], repeated }, text }, warnings);
  },
});
