// Searches inside bodies, and the Protobuf schemas with which bodies are decoded.
import { useQuery } from '@tanstack/react-query'
import { get } from './client'
import type { components } from './schema'

type S = components['schemas']
export type BodySearch = S['BodySearch']
export type BodyMatch = S['BodyMatch']
export type SearchGap = S['SearchGap']
export type TopicSchema = S['TopicSchema']
export type TopicIds = S['TopicIDs']
export type SetTopicSchema = S['SetTopicSchema']

export const maxDescriptorBytes = 4 << 20

export const bodySearchPath = (topic: string) => `/topics/${encodeURIComponent(topic)}/search`
export const schemaPath = (topic: string) => `/topics/${encodeURIComponent(topic)}/schema`

export const useSchema = (topic: string) =>
  useQuery({ queryKey: ['schema', topic], queryFn: ({ signal }) => get<TopicSchema>(schemaPath(topic), {}, signal) })

/** `rule` is the topic's setting, whose change makes the query run again. */
export const useTopicIds = (topic: string, rule?: string) =>
  useQuery({
    queryKey: ['topic-ids', topic, rule],
    queryFn: ({ signal }) => get<TopicIds>(`/topics/${encodeURIComponent(topic)}/ids`, {}, signal),
    refetchInterval: 30_000,
  })
