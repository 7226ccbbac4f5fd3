import { expect, test } from 'vitest';
import { chooseMode, offeredModel, selectorsIn } from '#work/executors/agent-cli/acp/session-options.ts';

const SANDBOXES = { auto: '', 'read-only': 'Requires approval to edit', write: 'Asks before it leaves the workspace' };

test.each<{ why: string; modes: Record<string, string>; work?: 'reads'; chosen?: string; says?: string }>([
  {
    why: 'the description says so',
    modes: { auto: 'Approves safe actions', careful: 'Require approval for edits' },
    chosen: 'careful',
  },
  { why: 'the customary id', modes: { yolo: '', default: '' }, chosen: 'default' },
  {
    why: 'the default by its description',
    modes: { '#autopilot': '', '#agent': 'Default agent mode' },
    chosen: '#agent',
  },
  { why: 'a mode that never asks', modes: { build: '', bypass: 'Never ask for permission' } },
  { why: 'a mode for questions', modes: { code: '', ask: 'Answers questions' } },
  {
    why: "the user's more restricted mode",
    modes: { '#plan': '', default: 'Prompts for approval' },
    says: 'choose another mode',
  },
  { why: 'a coder is not made read-only', modes: SANDBOXES, chosen: 'write', says: '"write" instead of "auto"' },
  { why: 'a reviewer is', modes: SANDBOXES, work: 'reads', chosen: 'read-only' },
  { why: 'a reviewer stays so', modes: { safe: 'Read-only mode', default: '' }, work: 'reads' },
  { why: 'only a read-only mode asks', modes: { auto: '', default: 'Read-only; asks before edits' } },
  { why: '`ask` may mean permission', modes: { code: '', ask: 'Requests permission first' }, chosen: 'ask' },
  { why: "the agent's own", modes: { default: '', yolo: '' } },
])('the mode that asks: $why', ({ chosen, modes, says = chosen, work }) => {
  const options = Object.entries(modes).map(([value, description]) => ({ value, name: '', description }));
  expect(chooseMode({ current: options[0]?.value ?? '', options }, work ?? 'edits')).toEqual({
    value: chosen,
    notice: says && expect.stringContaining(says),
  });
});

test.each([
  {
    method: 'session/set_config_option',
    opened: {
      configOptions: [
        null,
        { id: 'model', currentValue: 'a', options: [{ options: [{ value: 'b/1', name: 'Big' }] }] },
      ],
    },
  },
  {
    method: 'session/set_model',
    opened: { models: { currentModelId: 'a', availableModels: [{ modelId: 'b/1', name: 'Big' }] } },
  },
])('a model is selected by its id or name with $method', ({ method, opened }) => {
  const { model } = selectorsIn(opened);
  expect(['b/1', 'big', 'b'].map((name) => model && offeredModel(model, name))).toEqual(['b/1', 'b/1', undefined]);
  expect(model?.request('b/1').method).toBe(method);
});
