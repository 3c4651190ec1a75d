// Keeps the released include path of net/http/http_client.hpp working.
#pragma once

#include "net/http/http_client.hpp"
