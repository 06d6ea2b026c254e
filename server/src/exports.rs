//! The released paths of items that the crates below hold.

pub use sightline_server_core::{authenticate, config, logging, metrics, tls};

pub mod http {
    pub use sightline_server_http::{caller, upload};

    pub mod health {
        pub use sightline_server_core::readiness::{Phase, Readiness};
    }

    pub mod router {
        pub use sightline_server_http::router::Shared;

        pub use crate::interfaces::build_router as router;
    }
}

pub mod live {
    pub use sightline_server_http::router::Live;
}
