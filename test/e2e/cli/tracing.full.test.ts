import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { openProject } from '../../support/process/harness.ts';
import { openCollector } from '../../support/swarm/otlp-collector.ts';

test('a collector gets one trace a task, which the command of the task can continue', async () => {
  const collector = await openCollector([{ status: 200, body: { partialSuccess: { errorMessage: 'deprecated' } } }]);
  const project = openProject({
    OTEL_EXPORTER_OTLP_ENDPOINT: collector.url,
    OTEL_SERVICE_NAME: 'garden',
    OTEL_EXPORTER_OTLP_PROTOCOL: 'http/protobuf',
  });
  writeFileSync(join(project.folder, 'tasks.json'), '{"tasks": [{"id": "a", "run": "echo $TRACEPARENT"}]}');
  const { stderr, stdout } = await project.run(['run', 'tasks.json', '--agents', '1', '--json']);
  const [, traceId, parent] = /^00-([0-9a-f]{32})-([0-9a-f]{16})-01\n$/.exec(JSON.parse(stdout).tasks[0].output) ?? [];
  const parts = collector.spans.map(({ name, parentSpanId, spanId, ...span }) => {
    return [name, span.traceId === traceId, name === 'attempt' ? spanId === parent : parentSpanId === parent];
  });
  expect(parts.sort()).toEqual([
    ['attempt', true, true],
    ['pre', true, true],
    ['task', true, false],
    ['wait', true, false],
    ['work', true, true],
  ]);
  expect(stderr.match(/unsupported OTEL_EXPORTER_OTLP_PROTOCOL=http\/protobuf/g)).toHaveLength(1);
  expect(stderr).toMatch(/trace collector at .*: deprecated/);
  expect(collector.resources[0]).toContain('"key":"service.name","value":{"stringValue":"garden"}');
});
