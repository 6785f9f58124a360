// Checks JSON values against the OpenAPI document.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import Ajv from 'ajv/dist/2020.js'

// The document allows unknown properties, so that the API can grow. In a test, one is a typing error.
const document = JSON.parse(readFileSync(new URL('../../api/openapi.json', import.meta.url)), (_, v) =>
  v?.type === 'object' && v.properties ? { additionalProperties: false, ...v } : v,
)
const ajv = new Ajv({ strict: false, validateFormats: false, validateSchema: false, inlineRefs: false })
ajv.addSchema(document, 'api')

function operation(method, path) {
  const matches = (template) => new RegExp(`^${template.replace(/\{\w+\}/g, '[^/]+')}$`).test('/api/v1' + path)
  const item = document.paths['/api/v1' + path] ?? document.paths[Object.keys(document.paths).find(matches)]
  return item?.[method.toLowerCase()] ?? assert.fail(`the API has no ${method} ${path}`)
}

/** Checks a value, or each line of a stream, and returns the media type. */
function check(what, { content }, value) {
  const types = Object.keys(content) // a job has two
  const type = Array.isArray(value) ? types.at(-1) : types[0]
  const { schema } = content[type]
  const validate = schema.$ref ? ajv.getSchema('api' + schema.$ref) : ajv.compile(schema)
  for (const one of type === 'application/x-ndjson' ? value : [value])
    if (!validate(one)) assert.fail(`${what} contradicts the OpenAPI document: ${JSON.stringify(validate.errors)}`)
  return type
}

export const checkRequest = (method, path, body) =>
  check(`the request ${method} ${path}`, operation(method, path).requestBody, body)

export function checkResponse(method, path, status, body) {
  const { responses } = operation(method, path)
  return check(`the response to ${method} ${path}`, responses[status] ?? responses.default, body)
}
