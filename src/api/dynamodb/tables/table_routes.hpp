// The routes of the native API that concern tables.
#pragma once

#include "api/http/route.hpp"

namespace ouro::api {

/// GET /v1/tables/{bucket}
Task<HttpResponse> get_tables(Call call);
/// PUT /v1/backup/tables/{bucket}/{name}, in api/backup/table_restore_route.cpp.
Task<HttpResponse> put_restored_table(Call call);

}  // namespace ouro::api
