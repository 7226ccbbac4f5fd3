import type { JsonSchema } from '../../port.ts';

/** A schema as JSON for OpenAI's strict mode, which allows neither optional nor undeclared properties, at any depth. */
export function strictSchemaText(schema: JsonSchema): string {
  return JSON.stringify(schema, (_key, node: JsonSchema | null) =>
    node?.type === 'object'
      ? { ...node, required: Object.keys(node.properties ?? {}), additionalProperties: false }
      : node,
  );
}
