/* For `make arm`: the interface of the engine's library on top of chDB for Python 3.7.2, the last wheel whose module other programs can load.
 * That one has one connection for all, so statements run one at a time, and it knows no settings of the server. Its calls of Python end in
 * python.c, which test/scripts/arm.sh writes. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct {
  const char **names, **values;
  const size_t *name_n, *value_n;
  size_t n;
} params;

extern void *chdb_query_n(void *connection, const char *sql, size_t n, const char *format, size_t format_n);
extern void *chdb_stream_query_n(void *connection, const char *sql, size_t n, const char *format, size_t format_n);
extern size_t chdb_result_length(void *result);
extern const char *chdb_result_error(void *result);

#define NEXT(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))

static sem_t idle;                /* taken by a statement, and by a stream until it is destroyed */
static void *_Atomic streaming;   /* the stream that has it */
static _Atomic int over;          /* it has no more */
__attribute__((constructor)) static void begin(void) { sem_init(&idle, 0, 1); }

void **chdb_connect(int n, char **args) {
  char *known[2] = {args[0], NULL};
  for (int i = 1; i < n; i++)
    if (!strncmp(args[i], "--path=", 7))
      known[1] = args[i];
  return NEXT(chdb_connect)(known[1] ? 2 : 1, known);
}

void chdb_close_conn(void **connection) { (void)connection; }
void chdb_set_signal_handlers_enabled(int on) { (void)on; }
size_t chdb_result_rows_written(void *result) { return (void)result, 0; }
size_t chdb_result_bytes_written(void *result) { return (void)result, 0; }

void chdb_destroy_query_result(void *result) {
  void *stream = result;
  int ends = result && atomic_compare_exchange_strong(&streaming, &stream, NULL);
  NEXT(chdb_destroy_query_result)(result);
  if (ends)
    sem_post(&idle);
}

static void set(void *connection, params p) {
  for (size_t i = 0; i < p.n; i++) {
    char *sql = malloc(p.name_n[i] + 2 * p.value_n[i] + 32);
    char *end = sql + sprintf(sql, "SET param_%.*s = '", (int)p.name_n[i], p.names[i]);
    for (size_t j = 0; j < p.value_n[i]; j++) {
      if (p.values[i][j] == '\'' || p.values[i][j] == '\\')
        *end++ = '\\';
      *end++ = p.values[i][j];
    }
    *end++ = '\'';
    chdb_destroy_query_result(chdb_query_n(connection, sql, end - sql, "Null", 4));
    free(sql);
  }
}

void *chdb_query_with_params_n(void *connection, const char *sql, size_t n, const char *format, size_t format_n, const char **names,
                               const size_t *name_n, const char **values, const size_t *value_n, size_t count) {
  static const char readonly[] = "SET readonly = 1"; /* it could not be taken back from the others */
  if (n == sizeof readonly - 1 && !memcmp(sql, readonly, n))
    sql = "SELECT 1", n = 8;
  sem_wait(&idle);
  set(connection, (params){names, values, name_n, value_n, count});
  void *result = chdb_query_n(connection, sql, n, format, format_n);
  sem_post(&idle);
  return result;
}

void *chdb_stream_query_with_params_n(void *connection, const char *sql, size_t n, const char *format, size_t format_n, const char **names,
                                      const size_t *name_n, const char **values, const size_t *value_n, size_t count) {
  sem_wait(&idle);
  set(connection, (params){names, values, name_n, value_n, count});
  void *stream = chdb_stream_query_n(connection, sql, n, format, format_n);
  if (!stream || chdb_result_error(stream))
    sem_post(&idle);
  else
    streaming = stream, over = 0;
  return stream;
}

/* A stream that has failed or ended must not be cancelled there. */
void *chdb_stream_fetch_result(void *connection, void *stream) {
  void *chunk = NEXT(chdb_stream_fetch_result)(connection, stream);
  over = !chunk || chdb_result_error(chunk) || !chdb_result_length(chunk);
  return chunk;
}

void chdb_stream_cancel_query(void *connection, void *stream) {
  if (!over)
    NEXT(chdb_stream_cancel_query)(connection, stream);
}
